package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// liveNodes returns the Nodes that any host has listed.
func liveNodes(f cluster.Facts) (all []cluster.NodeState) {
	for _, h := range f.Hosts {
		all = append(all, h.Node.Objects.Value.Nodes.Value...)
	}
	return all
}

// unregistered is a host whose Node has no earlier version. Its kubelet must create the Node, because it sets the
// provider ID, its labels and its taints only then. marks adds what kubeadm would.
type unregistered struct {
	host  string
	marks edit.Edit
}

// recreateNodes returns the edits that bring the deleted Nodes back, and the hosts that must register again.
func (r *repairer) recreateNodes() (edits []edit.Edit, register []unregistered) {
	hosts, noneLeft := hostsWithoutNode(r.facts)
	edits = r.earlierNodes(hosts)
	var names []string
	for _, e := range edits {
		names = append(names, e.Object.Name)
	}
	if len(hosts) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("Any other deleted Nodes stay deleted until their kubelets are restarted."))
	}
	hasWorkers := r.hasWorkers(names)
	mayHaveWorkers := noneLeft && !hasWorkers
	for _, h := range hosts {
		if name := h.Node.Setup.Value.NodeName; !slices.Contains(names, name) {
			register = append(register, unregistered{h.Name, r.kubeadmMarks(h.Name, name, hasWorkers || mayHaveWorkers)})
			r.warnings = append(r.warnings, i18n.Textf("No earlier version of the Node %s was found. Check its labels and taints afterwards, and reboot it if its pods are outside its new pod network.", name))
		}
	}
	if mayHaveWorkers && len(register) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("The control plane gets kubeadm's taint. If the cluster has no workers, run `%s` afterwards.",
			"kubectl taint nodes --all node-role.kubernetes.io/control-plane-"))
	}
	return edits, register
}

// hasWorkers reports whether a listed, live or recreated Node is not part of the control plane.
func (r *repairer) hasWorkers(recreated []string) bool {
	cfg, names := r.facts.Config, slices.Clone(recreated)
	var controlPlane []string
	for _, n := range liveNodes(r.facts) {
		names = append(names, n.Name)
	}
	for _, n := range cfg.Kubernetes.Nodes {
		if names = append(names, n.NodeName()); cfg.IsControlPlane(n.Host) {
			h, _ := r.facts.Host(n.Host)
			controlPlane = append(controlPlane, n.NodeName(), h.Node.Setup.Value.NodeName)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(controlPlane, name) })
}

// earlierNodes returns the edits that bring Nodes back. One whose kubelet was not seen must have been Ready, and its
// pod network must be free. One that has lost its network comes last, or it could be given that of the next.
func (r *repairer) earlierNodes(seen []cluster.HostFacts) []edit.Edit {
	var taken, sources []string
	for _, n := range liveNodes(r.facts) {
		taken = append(taken, n.PodNetworks...)
	}
	var first, last []edit.Edit
	for _, o := range r.choices.Earlier {
		isSeen := slices.ContainsFunc(seen, func(h cluster.HostFacts) bool { return h.Node.Setup.Value.NodeName == o.Ref.Name })
		e := edit.Edit{Op: edit.Add, Object: o.Ref, Body: nodeAsConfigured(o.Body), Why: i18n.Textf("Its kubelet registers it only when it starts.")}
		switch isFree := !e.TakesPodNetwork(taken); {
		case o.Ref != nodeRef(o.Ref.Name):
			continue
		case isFree && (isSeen || wasReady(o.Body)):
			first, taken = append(first, e), append(taken, e.PodNetworks()...)
		case isSeen:
			spec := maps.Clone(edit.Map(e.Body, "spec"))
			delete(spec, "podCIDR")
			delete(spec, "podCIDRs")
			e.Body["spec"], last = spec, append(last, e)
			r.warnings = append(r.warnings, i18n.Textf("Another Node has the pod network of %s, so it gets a new one. Reboot it afterwards: until its pods restart, their addresses can be duplicates.", o.Ref.Name))
		default:
			continue
		}
		if !slices.Contains(sources, o.From.String()) {
			sources = append(sources, o.From.String())
			r.warnings = append(r.warnings, i18n.Textf("The labels, taints and pod networks of Nodes come from %s.", o.From))
		}
	}
	return append(first, last...)
}

func wasReady(node edit.Object) bool {
	return edit.Text(node, "status", "conditions", "type=Ready", "status") == "True"
}

// nodeAsConfigured returns a Node without its status, and without the taints that follow from that.
func nodeAsConfigured(o edit.Object) edit.Object {
	node := withOnly(o, "spec")
	if taints := edit.List(node, "spec", "taints"); len(taints) > 0 {
		spec := maps.Clone(edit.Map(node, "spec"))
		spec["taints"] = slices.DeleteFunc(slices.Clone(taints), func(t any) bool { return strings.HasPrefix(edit.Text(t, "key"), "node.kubernetes.io/") })
		node["spec"] = spec
	}
	return node
}

// kubeadmMarks returns the edit that marks a Node as kubeadm does (cmd/kubeadm/app/phases/patchnode and
// markcontrolplane). Without workers, a control plane node must take their pods and traffic.
func (r *repairer) kubeadmMarks(host, name string, hasWorkers bool) edit.Edit {
	const role = "node-role.kubernetes.io/control-plane"
	n, _ := r.facts.Config.Node(host)
	fields := []edit.Field{edit.Set(nil, "unix://"+n.Socket(), "metadata", "annotations", "kubeadm.alpha.kubernetes.io/cri-socket")}
	if r.facts.Config.IsControlPlane(host) {
		fields = append(fields, edit.Set(nil, "", "metadata", "labels", role))
		if hasWorkers {
			fields = append(fields, edit.Set(nil, "", "metadata", "labels", "node.kubernetes.io/exclude-from-external-load-balancers"),
				edit.Set(nil, edit.Object{"key": role, "effect": "NoSchedule"}, "spec", "taints", "key="+role))
		}
	}
	return edit.Edit{Op: edit.Change, Object: nodeRef(name), Fields: fields, Why: i18n.Textf("kubeadm adds these when a node joins.")}
}
