package plan

import (
	"maps"
	"slices"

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
		if h.Node.Objects = cluster.Is(cluster.APIObjects{Nodes: nodes}); chain.DeletedNode(h) != "" { // a worker cannot list them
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

// BindingsOfCertificates returns the edits that add the bindings on which the hosts' certificates depend. An upgrade
// renews those certificates and creates the bindings, so data from before it lacks them.
func BindingsOfCertificates(f cluster.Facts) (edits []edit.Edit) {
	for _, b := range []cluster.Binding{cluster.AdminsBinding(), cluster.KubeletClientBinding()} {
		if slices.ContainsFunc(f.Hosts, func(h cluster.HostFacts) bool { return h.Node.Kubernetes.Value.DependsOn(b) }) {
			edits = append(edits, addBinding(b, i18n.Textf("%s needs this binding.", b.Subject)))
		}
	}
	return edits
}

func addBinding(b cluster.Binding, why i18n.Text) edit.Edit {
	subject := edit.Object{"apiGroup": rbacGroup, "kind": "Group", "name": b.Subject}
	if b.User {
		subject["kind"] = "User"
	} else if b.Namespace != "" {
		subject = edit.Object{"kind": "ServiceAccount", "namespace": b.Namespace, "name": b.Subject}
	}
	return edit.Edit{Op: edit.Add, Object: bindingRef(b.Name), Why: why,
		Body: edit.Object{"apiVersion": rbacGroup + "/v1", "kind": "ClusterRoleBinding", "metadata": edit.Object{"name": b.Name},
			"roleRef": edit.Object{"apiGroup": rbacGroup, "kind": "ClusterRole", "name": b.Role}, "subjects": []any{subject}}}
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
