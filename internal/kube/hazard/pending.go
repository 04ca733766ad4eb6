package hazard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// pending holds what can be evaluated only after all objects have been seen.
type pending struct {
	policies           map[string]typed.Policy // policies that fail closed and take parameters
	hasDenyBinding     map[string]bool         // policies that have a binding with the Deny action
	crdKinds           map[string]bool         // GROUP/KIND of each CRD
	apiServiceBackends map[string]string       // APIService → its Service
	conversionBackends map[string]string       // CRD → the Service of its conversion webhook
	attachments        map[string]typed.Attachment
	leases             map[string]typed.Lease
	configuredNodes    map[string]bool // the nodes in Salvor's configuration
	storedNodes        map[string]bool // the nodes in the scanned data
	dataPlaneRanks     map[string]int  // data plane workload → its dataPlaneRank
}

func newPending(in Inputs) pending {
	p := pending{policies: map[string]typed.Policy{}, hasDenyBinding: map[string]bool{}, crdKinds: map[string]bool{}, apiServiceBackends: map[string]string{}, conversionBackends: map[string]string{},
		attachments: map[string]typed.Attachment{}, leases: map[string]typed.Lease{}, configuredNodes: map[string]bool{}, storedNodes: map[string]bool{}, dataPlaneRanks: map[string]int{}}
	for _, n := range in.Inventory {
		p.configuredNodes[n] = true
	}
	return p
}

// collect records the kinds that are evaluated at the end of the scan.
func (s *Scan) collect(key string, p kube.ObjectKey, value []byte, o kube.Metadata) error {
	switch p.Resource {
	case "pods":
		return s.recordPod(p, value, o)
	case "daemonsets", "deployments":
		if rank := dataPlaneRank(p); rank > 0 {
			s.dataPlaneRanks[p.Resource+"/"+p.Namespace+"/"+p.Name] = rank
		}
	case "leases":
		l, err := typed.ReadLease(value)
		if err != nil {
			return err
		}
		if p.Namespace == "kube-node-lease" {
			l.Host = p.Name
		}
		s.leases[p.Namespace+"/"+p.Name] = l
	case "volumeattachments":
		a, err := typed.ReadAttachment(value)
		if err != nil {
			return err
		}
		s.attachments[p.Name] = a
	case "clusterrolebindings":
		admins, err := typed.Admins(value)
		s.out.Admins = append(s.out.Admins, admins...)
		return err
	case "horizontalpodautoscalers":
		return addIfActive(&s.out.Autoscalers, key, value, typed.CanScale)
	case "validatingadmissionpolicies":
		policy, closed, err := typed.ReadPolicy(value)
		if closed && policy.Kind != "" {
			s.policies[p.Name] = policy
		}
		return err
	case "validatingadmissionpolicybindings":
		name, denies, err := typed.PolicyBinding(value)
		s.hasDenyBinding[name] = s.hasDenyBinding[name] || denies
		return err
	}
	return s.scanJSONKinds(key, p, value)
}

// evaluatePending evaluates the hazards that depend on more than one object.
func (s *Scan) evaluatePending() {
	for _, n := range s.out.Nodes {
		s.storedNodes[n] = true
	}
	add := func(to *cluster.Names, list []string) {
		sort.Strings(list)
		for _, n := range list {
			to.Add(n)
		}
	}
	var policies, attachments []string
	for name, p := range s.policies {
		customParameters := strings.Contains(p.Group, ".") && !strings.HasSuffix(p.Group, ".k8s.io")
		if s.hasDenyBinding[name] && customParameters && !s.crdKinds[p.Group+"/"+p.Kind] { // without the CRD, it denies every request
			policies = append(policies, fmt.Sprintf("%s (%s of %s)", name, p.Kind, p.Group))
		}
	}
	add(&s.out.Policies, policies)
	add(&s.out.Aggregated, s.withUnreadyService(s.apiServiceBackends))
	add(&s.out.UnconvertibleCRDs, s.withUnreadyService(s.conversionBackends))
	for name, a := range s.attachments {
		if !s.storedNodes[a.Node] || a.Volume != "" && !s.volumeNames[a.Volume] {
			attachments = append(attachments, fmt.Sprintf("%s (%s at %s)", name, a.Volume, a.Node))
		}
	}
	add(&s.out.Attachments, attachments)
	add(&s.out.Leases, s.strayLeases())
	s.out.Renewed = s.lastRenewed()
	s.out.DataPlane = slices.SortedFunc(maps.Keys(s.dataPlaneRanks), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.dataPlaneRanks[a], s.dataPlaneRanks[b]), cmp.Compare(a, b))
	})
	s.out.DataPlane = s.out.DataPlane[:min(len(s.out.DataPlane), cluster.MaxHazardNames)]
	s.out.OtherStores = append(slices.Clone(s.in.Stores), s.out.OtherStores...)
	slices.Sort(s.out.Admins)
	s.out.Admins = slices.Compact(s.out.Admins)
}

// withUnreadyService returns the names in serviceOf whose Service is missing or has no ready endpoint.
func (s *Scan) withUnreadyService(serviceOf map[string]string) []string {
	var out []string
	for name, service := range serviceOf {
		if !s.services[service] || !s.readyServices[service] {
			out = append(out, name+" ("+service+")")
		}
	}
	return out
}
