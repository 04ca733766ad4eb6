package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// ObjectUndo is the undo of the changes that a diagnosis blames. The objects' contents are already on Host.
type ObjectUndo struct {
	ObjectRestore
	Host string
	// Reverts has the differences in the objects that are edited or deleted.
	Reverts []cluster.SetupChange
	// Overwrites names the objects in which a later edit is reverted too.
	Overwrites []string
	// Notes name the tools that will make the changes again.
	Notes []i18n.Text
}

// SuperuserNodes returns the nodes, one of them with a credential that needs no binding. That is the node of host,
// unless another has such a kubeconfig.
func SuperuserNodes(f cluster.Facts, host string) []cluster.Node {
	r := repairer{inputs: inputs{facts: f}}
	r.useSuperuser(host)
	return r.facts.Config.Kubernetes.Nodes
}

// undoChanges plans the undo of the changes that the diagnosis blames, if there are any.
func (r *repairer) undoChanges() {
	i := slices.IndexFunc(r.diag.Repairs(), func(o diagnose.Outage) bool { return o.Undoes })
	if i < 0 {
		r.warnOfOtherDeletions()
		return
	}
	u, o := r.choices.Undo, r.diag.Repairs()[i]
	if o.Link.Name == cluster.LinkEndpoint {
		r.useSuperuser(o.Host)
	}
	for _, s := range u.steps(r.facts.Config, u.Host, r.choices.Case) {
		r.then(s.Host, s.Host, s.Action)
	}
	if o.Link.Name.RecoversQuickly() {
		r.then(u.Host, u.Host, action.AwaitLink{Link: o.Link.Name})
	}
	for _, item := range u.Objects {
		if item.Change == worklist.Created {
			r.recreated = append(r.recreated, item.Ref)
		}
	}
	var names []string
	for _, ref := range r.recreated {
		names = append(names, ref.String())
	}
	if len(names) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("Deleted objects that come back (%d): %s.", len(names), strings.Join(names, ", ")))
	}
	if len(u.Overwrites) > 0 {
		r.warnings = append(r.warnings, i18n.Textf("The same fields of %s were changed again. Those edits are reverted too.", strings.Join(u.Overwrites, ", ")))
	}
	r.warnings, r.reverts = slices.Concat(r.warnings, u.Notes, u.warnings()), u.Reverts
}

// warnOfOtherDeletions warns if more bindings were deleted than a repair without an undo brings back.
func (r *repairer) warnOfOtherDeletions() {
	s := r.facts.Suspects.Value
	isOfBindings := slices.ContainsFunc(r.diag.Repairs(), func(o diagnose.Outage) bool { return o.Link.InAPI && o.Link.Name == s.Link })
	if isOfBindings && len(s.Changes) > max(1, len(lostBindings(r.facts))) {
		r.warnings = append(r.warnings, i18n.New(omitsBindings,
			"Other bindings were deleted too, and stay deleted, because their content is unknown. `salvor cluster changes` lists them, and `salvor undelete` restores them from a backup."))
	}
}

// comesBack reports whether the undo recreates an object.
func (r *repairer) comesBack(ref edit.Ref) bool {
	return slices.ContainsFunc(r.recreated, func(x worklist.Ref) bool {
		return x.Group == ref.Group && x.Resource == ref.Resource && x.Namespace == ref.Namespace && x.Name == ref.Name
	})
}
