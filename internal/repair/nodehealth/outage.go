// Package nodehealth tells why nodes are not Ready. Silence is never taken for death.
package nodehealth

import (
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// OutOfService is the taint by which Kubernetes takes volumes from a node at once.
const OutOfService = "node.kubernetes.io/out-of-service"

// State is how a node is.
type State string

// The states.
const (
	// Ready is a node that Kubernetes calls so.
	Ready State = "ready"
	// Unseen runs and can reach the API, which does not hear its kubelet or calls it unwell.
	Unseen State = "unseen"
	// CutOff runs, and reaches no API server.
	CutOff State = "cut-off"
	// Stopped answers, and runs neither a kubelet nor a pod.
	Stopped State = "stopped"
	// Silent answers nobody: it is dead, or cut off from all who ask.
	Silent State = "silent"
	// Dead is silent, and was fenced or called gone.
	Dead State = "dead"
)

// Machine is one node.
type Machine struct {
	Name  string `json:"name"`
	State State  `json:"state"`
	// Since is when it became Ready, or ceased to be.
	Since time.Time `json:"since,omitzero"`
	// Released tells that it has the out-of-service taint.
	Released bool `json:"released,omitempty"`
	// Pods counts those that Kubernetes has there, Claims are theirs.
	Pods   int      `json:"pods"`
	Claims []string `json:"claims,omitempty"`
	// Address, Zone, ProviderID and Cluster API's Machine say what is to be replaced.
	Address    string `json:"address,omitempty"`
	Zone       string `json:"zone,omitempty"`
	ProviderID string `json:"providerID,omitempty"`
	Machine    string `json:"machine,omitempty"`
	// Asked tells that the machine has said what runs there.
	Asked bool `json:"asked"`
	// Strays are pods that run there and that Kubernetes no longer has.
	Strays []string `json:"strays,omitempty"`
}

// Outage is how all nodes are.
type Outage struct {
	Nodes []Machine `json:"nodes"`
	// Together are the nodes that failed within minutes of each other, if they are a third
	// of all. Shared is what they have in common and most others have not.
	Together []string `json:"together,omitempty"`
	Shared   []string `json:"shared,omitempty"`
}

// Signs are those of life, by node.
type Signs struct {
	// Own are the answers of the machines that gave one.
	Own map[string]Own
	// Heard tells that the control plane can connect to the machine, Gone that the operator
	// has given it up.
	Heard, Gone map[string]bool
}

// Judge tells how the nodes are.
func Judge(in *inventory.Inventory, s Signs) Outage {
	o := Outage{Nodes: []Machine{}}
	pods := map[string][]inventory.Pod{}
	for _, p := range in.Pods {
		pods[p.Node] = append(pods[p.Node], p)
	}
	for _, n := range in.Nodes {
		m := Machine{Name: n.Name, State: s.state(n), Since: n.Since.UTC(), Released: slices.Contains(n.Taints, OutOfService), Pods: len(pods[n.Name]),
			Address: n.Address, Zone: n.Zone(), ProviderID: n.ProviderID, Machine: n.Annotations["cluster.x-k8s.io/machine"]}
		strays := maps.Clone(s.Own[n.Name].Pods.Value)
		for _, p := range pods[n.Name] {
			m.Claims = append(m.Claims, p.Claims...)
			delete(strays, p.UID)
		}
		m.Asked, m.Strays = s.Own[n.Name].Pods.OK, slices.Sorted(maps.Values(strays))
		o.Nodes = append(o.Nodes, m)
	}
	down := together(in.Nodes)
	if len(down) < 2 || 3*len(down) < len(in.Nodes) {
		return o
	}
	for _, n := range down {
		o.Together = append(o.Together, n.Name)
	}
	o.Shared = shared(down, in.Nodes)
	return o
}

func (s Signs) state(n inventory.Node) State {
	own, answers := s.Own[n.Name]
	switch {
	case answers && own.Idle() == nil:
		return Stopped
	case answers && !own.ReachesAPI:
		return CutOff
	case n.Ready && (answers || s.Heard[n.Name]):
		return Ready
	case answers || s.Heard[n.Name]:
		return Unseen
	case s.Gone[n.Name] || slices.Contains(n.Taints, OutOfService):
		return Dead
	}
	return Silent
}

// together is the largest group that ceased to be Ready within ten minutes.
func together(all []inventory.Node) (most []inventory.Node) {
	down := slices.DeleteFunc(slices.Clone(all), func(n inventory.Node) bool { return n.Ready })
	slices.SortStableFunc(down, func(a, b inventory.Node) int { return a.Since.Compare(b.Since) })
	for first, last := 0, 0; last < len(down); last++ {
		for down[last].Since.Sub(down[first].Since) > 10*time.Minute {
			first++
		}
		if last+1-first >= len(most) {
			most = down[first : last+1]
		}
	}
	return most
}

func shared(down, all []inventory.Node) (out []string) {
	sick, well, ready := map[string]int{}, map[string]int{}, 0
	for _, n := range down {
		count(sick, n)
	}
	for _, n := range all {
		if n.Ready {
			count(well, n)
			ready++
		}
	}
	for _, trait := range slices.Sorted(maps.Keys(sick)) {
		if sick[trait] == len(down) && 2*well[trait] < ready {
			out = append(out, trait)
		}
	}
	return out
}

func count(traits map[string]int, n inventory.Node) {
	all := map[string]string{"kernel": n.Kernel, "image": n.Image, "runtime": n.Runtime, "kubelet": n.Version}
	if ip := net.ParseIP(n.Address).To4(); ip != nil {
		all["network"] = ip.Mask(net.CIDRMask(24, 32)).String() + "/24"
	}
	maps.Copy(all, n.Labels)
	for name, value := range all {
		if value != "" {
			traits[name+"="+value]++
		}
	}
}

// Fill puts a machine's names into a hook. A kubelet chooses some of them, so that only
// plain ones pass.
func (m Machine) Fill(hook []string) ([]string, error) {
	out, plain := slices.Clone(hook), regexp.MustCompile(`^[\w:][\w.:/@-]*$`)
	for name, value := range map[string]string{"{node}": m.Name, "{address}": m.Address, "{zone}": m.Zone, "{providerID}": m.ProviderID} {
		for i := range out {
			if strings.Contains(out[i], name) && !plain.MatchString(value) {
				return nil, i18n.Errorf("the hook wants %s, and node %s has %q there", name, m.Name, value)
			}
			out[i] = strings.ReplaceAll(out[i], name, value)
		}
	}
	return out, nil
}
