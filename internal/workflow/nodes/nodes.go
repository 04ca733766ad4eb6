// Package nodes observes the Kubernetes nodes and their hosts, and plans the release of a failed
// node, the suspension of evictions, and the repair of a control plane node.
package nodes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/aftercare"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// Observation is one observation of all Kubernetes nodes.
type Observation struct {
	nodehealth.Outage
	objects *inventory.Inventory
	signs   nodehealth.Signs
}

// Observe reads the Node objects from etcd, asks each host what is running on it, and probes
// the kubelets from a control plane host. It needs no API server. If etcd is down, it takes the
// list of nodes from salvor.yaml and also returns the error.
func Observe(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) (Observation, error) {
	if fleet.Config.Managed != nil {
		return observeManaged(ctx, w, fleet.Config)
	}
	var n Observation
	var err error
	var wg sync.WaitGroup
	wg.Go(func() { n.objects, err = gather.Inventory(ctx, w, fleet.Config) })
	n.signs = askNodes(ctx, w, fleet)
	wg.Wait()
	if err != nil {
		n.objects = inventory.New()
		for _, known := range cluster.WithKubelet(fleet.Config.Kubernetes.Nodes) {
			n.objects.Nodes = append(n.objects.Nodes, inventory.Node{Meta: inventory.Meta{Ref: edit.Ref{Name: known.NodeName()}}})
		}
	} else {
		n.markResponsive(ctx, fleet)
	}
	n.Outage = nodehealth.Evaluate(n.objects, n.signs)
	return n, err
}

func askNodes(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) nodehealth.Signs {
	ctx, cancel := timelimit.WithTimeout(ctx, w.ObserveTimeout())
	defer cancel()
	s := nodehealth.Signs{Facts: map[string]nodehealth.HostFacts{}, Connectable: map[string]bool{}, Gone: map[string]bool{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, h := range fleet.Hosts() {
		n, is := fleet.Config.Node(h.Name)
		if !is {
			continue
		}
		wg.Go(func() {
			own, err := h.LocalNodeStatus(ctx, fleet.Config, n)
			mu.Lock()
			defer mu.Unlock()
			s.Gone[n.NodeName()], s.Connectable[n.NodeName()] = h.Gone, h.Spoke()
			if err == nil {
				s.Facts[n.NodeName()] = own
			}
		})
	}
	wg.Wait()
	return s
}

// observeManaged judges the nodes by what they report to the API. Their private addresses are not
// probed, because from this machine they may lead nowhere, or to other hosts.
func observeManaged(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (Observation, error) {
	objects, err := gather.NodeInventory(ctx, w, cfg)
	if err != nil {
		return Observation{}, err
	}
	n := Observation{objects: objects, signs: nodehealth.Signs{Connectable: map[string]bool{}}}
	for i, node := range objects.Nodes {
		n.signs.Connectable[node.Name], objects.Nodes[i].Kubelet = node.Ready, ""
	}
	n.markRenewing()
	n.Outage = nodehealth.Evaluate(objects, n.signs)
	return n, nil
}

func (n Observation) markRenewing() {
	for _, l := range n.objects.Leases {
		if l.Namespace == "kube-node-lease" && time.Since(l.Renewed).Abs() < 15*time.Second {
			n.signs.Connectable[l.Name] = true
		}
	}
}

// markResponsive marks the nodes that have recently renewed their lease, or whose kubelet is reachable
// from a control plane host.
func (n Observation) markResponsive(ctx context.Context, fleet *rpc.Fleet) {
	n.markRenewing()
	quiet := map[string]string{}
	for _, node := range n.objects.Nodes {
		if !n.signs.Connectable[node.Name] {
			quiet[node.Name] = node.Kubelet
		}
	}
	for _, server := range fleet.Config.APIServers() {
		if _, answers := n.signs.Facts[server.NodeName()]; !answers {
			continue
		}
		h, _ := fleet.Host(server.Host) // it has just responded
		if heard, err := h.Reachable(ctx, fleet.Config, quiet); err == nil {
			for name := range heard {
				n.signs.Connectable[name] = true
			}
			return
		}
	}
}

// DescribeFailed observes all nodes and describes the named one.
func DescribeFailed(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, name string) (plan.FailedNode, Observation, error) {
	all, err := Observe(ctx, w, fleet)
	if err != nil {
		return plan.FailedNode{}, all, err
	}
	i := slices.IndexFunc(all.Nodes, func(m nodehealth.NodeStatus) bool { return m.Name == name })
	if i < 0 {
		return plan.FailedNode{}, all, workflow.Usage(i18n.Errorf("the cluster has no node %q: `salvor workloads nodes` lists them", name))
	}
	d := plan.FailedNode{NodeStatus: all.Nodes[i], Kubelet: all.objects.Nodes[i].Kubelet, Gone: all.signs.Gone[name]}
	for _, n := range fleet.Config.Kubernetes.Nodes {
		if n.NodeName() == name {
			h, _ := fleet.Config.Host(n.Host)
			d.Host, d.SSH = n.Host, SSHAddress(h)
		}
	}
	h, err := fleet.API(ctx, name)
	if err == nil {
		d.Through = h.Name
	}
	return d, all, err
}

// PlanRelease plans the release of a failed node's pods and volumes. If many nodes failed together,
// the plan first suspends evictions from the others.
func PlanRelease(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, name string, gone bool, caseName string) (plan.Plan, error) {
	d, all, err := DescribeFailed(ctx, w, fleet, name)
	if err != nil {
		return plan.Plan{}, err
	}
	d.Gone, d.Minor = d.Gone || gone, all.objects.Minor()
	if err := checkQuorumWithout(ctx, fleet, d); err != nil {
		return plan.Plan{}, err
	}
	var hold []edit.Edit
	var notes []i18n.Text
	if len(all.Together) > 0 {
		notes = append(notes, all.Cause())
	}
	if len(all.Together) > 0 && quarantine.HasPolicies(all.objects) {
		hold, notes = quarantine.HoldEvictions(caseName, time.Now()), append(notes, plan.HoldWarning())
	}
	return plan.Release(fleet.Config, d, hold, caseName, notes)
}

// checkQuorumWithout returns an error if etcd has no quorum without the member on a node.
func checkQuorumWithout(ctx context.Context, fleet *rpc.Fleet, d plan.FailedNode) error {
	members := fleet.Config.Members
	if !slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Host == d.Host }) {
		return nil
	}
	others := 0
	for _, m := range workflow.Observe(ctx, fleet, workflow.DefaultTimeout, observe.HashNone).Diagnosis.Members {
		if m.Host != d.Host && m.State == cluster.StateServing {
			others++
		}
	}
	if others <= len(members)/2 {
		return i18n.Errorf("%w: without node %s only %d of %d etcd {member|members} {3:4:is|are} serving; run `salvor diagnose` first", plan.ErrRefused, d.Name, others, len(members))
	}
	return nil
}

// Cause reports that many nodes failed at once, and what they have in common.
func (n Observation) Cause() i18n.Text {
	return i18n.New("nodes.together",
		"%d of %d {node|nodes} failed within ten minutes, so look for a common cause first. Unlike most other nodes, they share: %s",
		len(n.Together), len(n.Nodes), cmp.Or(strings.Join(n.Shared, ", "), "–"))
}

// PlanHold plans the suspension of evictions.
func PlanHold(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseName string) (plan.Plan, error) {
	h, err := fleet.API(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	in, err := gather.NodeInventory(ctx, w, fleet.Config)
	switch {
	case err != nil:
		return plan.Plan{}, err
	case !quarantine.HasPolicies(in):
		return plan.Plan{}, i18n.Errorf("%w: suspending evictions requires the admission policies of Kubernetes 1.30 or later", plan.ErrRefused)
	case aftercare.CheckLifted(in, quarantine.Evictions) != nil:
		return plan.Plan{}, i18n.Errorf("evictions are already suspended: %w", plan.ErrNothingToDo)
	}
	return plan.SuspendEvictions(fleet.Config, h.Name, quarantine.HoldEvictions(caseName, time.Now()), caseName)
}
