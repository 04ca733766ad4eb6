package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// repairObjects plans the edits that make a running API server usable again.
func (r *repairer) repairObjects(host string) {
	h, _ := r.facts.Host(host)
	c := h.Node.Client.Value
	edits := quarantine.IgnoreWebhooks(c.Webhooks, r.facts.At)
	if len(edits) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("Requests are admitted without these webhooks' checks. Once their backends run again, run `salvor quarantine lift webhooks`."))
	}
	if c.Unbound {
		edits, host = append(edits, addBinding(cluster.AdminsBinding(), i18n.Textf("admin.conf has no permissions without this binding."))), r.useSuperuser(host)
		r.warnings = append(r.warnings, i18n.Textf("Every copy of admin.conf gets full access again. Do not approve this if the binding was deleted to revoke a leaked one."))
	}
	nodes, register := r.recreateNodes()
	edits = slices.DeleteFunc(slices.Concat(edits, r.recreateBindings(), nodes), func(e edit.Edit) bool { return r.comesBack(e.Object) })
	if len(edits) > 0 {
		r.then(host, host, action.EditObjects{Edits: edits})
	}
	lacksDefaults := slices.ContainsFunc(lostBindings(r.facts), func(b cluster.Binding) bool { return b.Subject == "" && !r.comesBack(bindingRef(b.Name)) })
	if lacksDefaults {
		r.restart(h, chain.Link{Name: cluster.LinkAPIServer}, cluster.Remedy{Restart: []string{string(cluster.RoleAPIServer)}})
		r.then(h.Name, "defaults."+h.Name, action.AwaitAPI{})
		r.warnings = append(r.warnings, i18n.Textf("The API server on %s is restarted, because it creates the default bindings when it starts.", h.Name))
	}
	for _, u := range register {
		if n, _ := r.facts.Config.Node(u.host); !lacksDefaults || u.host != h.Name {
			r.then(u.host, "register."+u.host, action.RestartUnit{Unit: n.Unit()})
		}
		r.then(host, "register."+u.host, action.AwaitField{Object: u.marks.Object, Path: []string{"metadata", "name"}, Value: u.marks.Object.Name})
		r.then(host, "register."+u.host, action.EditObjects{Edits: []edit.Edit{u.marks}})
	}
}

// useSuperuser switches one node of the plan to a credential that needs no binding, and returns its host.
func (r *repairer) useSuperuser(fallback string) string {
	nodes := slices.Clone(r.facts.Config.Kubernetes.Nodes)
	r.facts.Config.Kubernetes.Nodes = nodes
	for i, n := range nodes {
		h, _ := r.facts.Host(n.Host)
		for _, c := range h.Node.Kubernetes.Value.Configs {
			if filepath.Base(c.Path) == "super-admin.conf" && c.Server.OK && h.Node.Client.Value.Unbound {
				nodes[i].Kubeconfig = c.Path
				return n.Host
			}
		}
	}
	own := &nodes[slices.IndexFunc(nodes, func(n cluster.Node) bool { return n.Host == fallback })]
	own.Kubeconfig, own.Issuer = "", cluster.Issuer{Cert: "/etc/kubernetes/pki/ca.crt", Key: "/etc/kubernetes/pki/ca.key"}
	return fallback
}
