package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

const rbacGroup = "rbac.authorization.k8s.io"

// EarlierObject is a version of a deleted object.
type EarlierObject struct {
	Ref  edit.Ref
	Body edit.Object
	// From says where it was found.
	From i18n.Text
}

// DeletedObjects returns the objects that a repair of the diagnosed outages would recreate, if it had their
// earlier versions. A Ref without a name stands for all Nodes, because none is left.
func DeletedObjects(f cluster.Facts, d diagnose.Diagnosis) (refs []edit.Ref) {
	if !slices.ContainsFunc(d.Repairs(), func(o diagnose.Outage) bool { return o.Link.InAPI }) {
		return nil
	}
	for _, b := range lostBindings(f) {
		if b.Subject != "" {
			refs = append(refs, bindingRef(b.Name))
		}
	}
	hosts, noneLeft := hostsWithoutNode(f)
	for _, h := range hosts {
		refs = append(refs, nodeRef(h.Node.Setup.Value.NodeName))
	}
	if noneLeft {
		refs = append(refs, nodeRef(""))
	}
	return refs
}

func nodeRef(name string) edit.Ref { return edit.Ref{Resource: "nodes", Name: name} }

func bindingRef(name string) edit.Ref {
	return edit.Ref{Group: rbacGroup, Resource: "clusterrolebindings", Name: name}
}

func lostBindings(f cluster.Facts) []cluster.Binding {
	for _, h := range f.Hosts {
		if lost := h.Node.Objects.Value.LostBindings; lost.OK {
			return lost.Value
		}
	}
	return nil
}

// hostsWithoutNode returns the hosts whose kubelets run without a Node. It returns none unless one is
// a control plane node, because a worker's Node is usually deleted on purpose.
func hostsWithoutNode(f cluster.Facts) (hosts []cluster.HostFacts, noneLeft bool) {
	i := slices.IndexFunc(f.Hosts, func(h cluster.HostFacts) bool { return chain.DeletedNode(h) != "" })
	if i < 0 {
		return nil, false
	}
	nodes := f.Hosts[i].Node.Objects.Value.Nodes
	for _, h := range f.Hosts {
		if h.Node.Objects.Value.Nodes = nodes; chain.DeletedNode(h) != "" { // a worker cannot list them
			hosts = append(hosts, h)
		}
	}
	return hosts, len(nodes.Value) == 0
}

func (r *repairer) earlier(ref edit.Ref) (EarlierObject, bool) {
	if i := slices.IndexFunc(r.choices.Earlier, func(o EarlierObject) bool { return o.Ref == ref }); i >= 0 {
		return r.choices.Earlier[i], true
	}
	return EarlierObject{}, false
}

// recreateBindings returns the edits that bring the lost bindings back as they were, or else as their installers create them.
func (r *repairer) recreateBindings() (edits []edit.Edit) {
	for _, b := range lostBindings(r.facts) {
		if b.Subject == "" {
			continue
		}
		e := addBinding(b, i18n.Textf("%s needs this binding.", b.Subject))
		if o, found := r.earlier(e.Object); found {
			e.Body = withOnly(o.Body, "roleRef", "subjects")
		}
		edits = append(edits, e)
		r.warnings = append(r.warnings, i18n.Textf("%s gets the role %s again.", b.Subject, b.Role))
	}
	return edits
}

func addBinding(b cluster.Binding, why i18n.Text) edit.Edit {
	subject := edit.Object{"apiGroup": rbacGroup, "kind": "Group", "name": b.Subject}
	if b.Namespace != "" {
		subject = edit.Object{"kind": "ServiceAccount", "namespace": b.Namespace, "name": b.Subject}
	}
	return edit.Edit{Op: edit.Add, Object: bindingRef(b.Name), Why: why,
		Body: edit.Object{"apiVersion": rbacGroup + "/v1", "kind": "ClusterRoleBinding", "metadata": edit.Object{"name": b.Name},
			"roleRef": edit.Object{"apiGroup": rbacGroup, "kind": "ClusterRole", "name": b.Role}, "subjects": []any{subject}}}
}

// recreateNodes returns the edits that bring the deleted Nodes back, and the hosts whose kubelets must
// register again because no earlier version was found.
func (r *repairer) recreateNodes() (edits []edit.Edit, restart []string) {
	why := i18n.Textf("Its kubelet registers it only when it starts.")
	hosts, noneLeft := hostsWithoutNode(r.facts)
	var names, sources []string
	for _, o := range r.earlierNodes(hosts) {
		edits, names = append(edits, edit.Edit{Op: edit.Add, Object: o.Ref, Body: nodeAsConfigured(o.Body), Why: why}), append(names, o.Ref.Name)
		if !slices.Contains(sources, o.From.String()) {
			sources = append(sources, o.From.String())
			r.warnings = append(r.warnings, i18n.Textf("The labels, taints and pod networks of Nodes come from %s.", o.From))
		}
	}
	if len(hosts) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("Any other deleted Nodes stay deleted until their kubelets are restarted."))
	}
	hasWorkers := r.hasWorkers(names)
	mayHaveWorkers := noneLeft && !hasWorkers
	for _, h := range hosts {
		name := h.Node.Setup.Value.NodeName
		if slices.Contains(names, name) {
			continue
		}
		restart = append(restart, h.Name)
		r.warnings = append(r.warnings, i18n.Textf("No earlier version of the Node %s was found. Check its labels and taints afterwards.", name))
		if r.facts.Config.IsControlPlane(h.Name) {
			edits = append(edits, edit.Edit{Op: edit.Add, Object: nodeRef(name), Body: controlPlaneNode(name, hasWorkers || mayHaveWorkers), Why: why})
		}
	}
	if mayHaveWorkers && len(restart) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("The control plane gets kubeadm's taint. If the cluster has no workers, run `%s` afterwards.",
			"kubectl taint nodes --all node-role.kubernetes.io/control-plane-"))
	}
	return edits, restart
}

// hasWorkers reports whether a listed, live or recreated Node is not part of the control plane.
func (r *repairer) hasWorkers(recreated []string) bool {
	cfg, names := r.facts.Config, slices.Clone(recreated)
	var controlPlane []string
	for _, h := range r.facts.Hosts {
		for _, n := range h.Node.Objects.Value.Nodes.Value {
			names = append(names, n.Name)
		}
	}
	for _, n := range cfg.Kubernetes.Nodes {
		if names = append(names, n.NodeName()); cfg.IsControlPlane(n.Host) {
			h, _ := r.facts.Host(n.Host)
			controlPlane = append(controlPlane, n.NodeName(), h.Node.Setup.Value.NodeName)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(controlPlane, name) })
}

// earlierNodes returns the Nodes to bring back. One whose kubelet was not seen must have been Ready, and
// must not share its pod network with a newer one.
func (r *repairer) earlierNodes(seen []cluster.HostFacts) (all []EarlierObject) {
	networks := map[string]bool{}
	for _, o := range r.choices.Earlier {
		network := edit.Text(o.Body, "spec", "podCIDR")
		isSeen := slices.ContainsFunc(seen, func(h cluster.HostFacts) bool { return h.Node.Setup.Value.NodeName == o.Ref.Name })
		wasReady := slices.ContainsFunc(edit.List(o.Body, "status", "conditions"), func(c any) bool {
			return edit.Text(c, "type") == "Ready" && edit.Text(c, "status") == "True"
		})
		if o.Ref == nodeRef(o.Ref.Name) && (isSeen || wasReady && !networks[network]) {
			all, networks[network] = append(all, o), network != ""
		}
	}
	return all
}

// withOnly returns an object with its identity, labels, annotations and the given fields.
func withOnly(o edit.Object, fields ...string) edit.Object {
	pick := func(from edit.Object, keys ...string) edit.Object {
		picked := maps.Clone(from)
		maps.DeleteFunc(picked, func(key string, _ any) bool { return !slices.Contains(keys, key) })
		return picked
	}
	out := pick(o, append(fields, "apiVersion", "kind")...)
	out["metadata"] = pick(edit.Map(o, "metadata"), "name", "labels", "annotations")
	return out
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

// controlPlaneNode returns a Node as kubeadm marks it (cmd/kubeadm/app/phases/markcontrolplane). Without
// workers, it must take their pods and traffic.
func controlPlaneNode(name string, hasWorkers bool) edit.Object {
	const role = "node-role.kubernetes.io/control-plane"
	labels := edit.Object{role: ""}
	node := edit.Object{"apiVersion": "v1", "kind": "Node", "metadata": edit.Object{"name": name, "labels": labels}}
	if hasWorkers {
		labels["node.kubernetes.io/exclude-from-external-load-balancers"] = ""
		node["spec"] = edit.Object{"taints": []any{edit.Object{"key": role, "effect": "NoSchedule"}}}
	}
	return node
}
