package gather

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// maxStoredSources is how many backups and snapshots are searched for deleted objects. The newest may be
// from after the deletion.
const maxStoredSources = 3

// findDeleted returns the last version of each object, from etcd's history or else from a backup. It
// leaves out those that it does not find. A Ref without a name selects all objects of its resource
// in the first source that has any of them.
func (g *gathering) findDeleted(ctx context.Context, wanted []edit.Ref) (found []plan.EarlierObject) {
	has := func(ref edit.Ref) bool {
		return slices.ContainsFunc(found, func(o plan.EarlierObject) bool { return o.Ref == ref })
	}
	add := func(o objects.Object, from i18n.Text) {
		ref, selected := selectRef(wanted, o.Key)
		if !selected || has(ref) {
			return
		}
		if body, err := o.Map(); err == nil { // another source may have it unencrypted
			found = append(found, plan.EarlierObject{Ref: ref, Body: body, From: from})
		}
	}
	incomplete := func() bool {
		return slices.ContainsFunc(wanted, func(ref edit.Ref) bool { return ref.Name != "" && !has(ref) })
	}
	exhausted := func(ref edit.Ref) bool { // an older source would add objects that were deleted on purpose
		return ref.Name == "" && slices.ContainsFunc(found, func(o plan.EarlierObject) bool { return o.Ref.Resource == ref.Resource })
	}
	for _, d := range g.recentDeletions(ctx) {
		if o, ok := objects.Read(d.Key, d.Value, d.Created, d.Modified, kube.Encryption{}); ok && len(d.Value) > 0 {
			add(o, i18n.Textf("etcd's history"))
		}
	}
	if !incomplete() {
		return found
	}
	for _, name := range g.storedSources(ctx) {
		if !incomplete() || ctx.Err() != nil {
			break
		}
		wanted = slices.DeleteFunc(slices.Clone(wanted), exhausted)
		g.w.Progress.Print("looking for the deleted objects in %s …", name)
		if err := g.eachStored(ctx, name, wanted, add); err != nil {
			g.w.Progress.Print("%s cannot be read: %s", name, err)
		}
	}
	return found
}

// selectRef returns the object at an etcd key, if it is among the wanted ones.
func selectRef(wanted []edit.Ref, key string) (edit.Ref, bool) {
	for _, ref := range wanted {
		if ref.Name == "" {
			ref.Name = path.Base(key)
		}
		if ref.Key() == key {
			return ref, true
		}
	}
	return edit.Ref{}, false
}

// recentDeletions returns the deletions in the history of a serving member, newest first.
func (g *gathering) recentDeletions(ctx context.Context) (all []deletions.Deleted) {
	i := slices.IndexFunc(g.Diagnosis.Members, func(m diagnose.MemberState) bool { return m.State == cluster.StateServing })
	if i < 0 {
		return nil
	}
	m := g.Diagnosis.Members[i]
	h, err := g.fleet.Host(m.Host)
	for page := (deletions.Page{Next: 1}); err == nil && page.Next != 0; {
		page, err = h.Deleted(ctx, g.fleet.Config, m.Name, page.Next)
		all = append(all, page.Deleted...)
	}
	if err != nil { // the backups are left
		g.w.Progress.Print("etcd's history cannot be read: %s", err)
	}
	slices.Reverse(all)
	return all
}

// storedSources returns the names of the newest backups and snapshots of this cluster.
func (g *gathering) storedSources(ctx context.Context) (names []string) {
	// The facts of a cluster whose data is intact do not include the vault's backups.
	facts, listed := g.Facts, listVault(ctx, g.w, g.fleet.Config, g.w.ObserveTimeout())
	defer listed.close()
	if listed.err != nil && g.fleet.Config.Vault != nil {
		g.w.Progress.Print("the vault cannot be read: %s", listed.err)
	}
	facts.Backups = cluster.From(factsOfBackups(listed.Candidates(HomeOf(g.observation()))), listed.err)
	all := slices.DeleteFunc(diagnose.Diagnose(facts).Candidates, func(c selection.Candidate) bool {
		return !c.Stored() || c.Integrity == selection.Unusable || c.OnlyByName
	})
	slices.SortStableFunc(all, func(a, b selection.Candidate) int { return b.At.Compare(a.At) })
	for _, c := range all[:min(len(all), maxStoredSources)] {
		names = append(names, c.ID)
	}
	return names
}

// eachStored visits the objects in a backup or snapshot that may be among the wanted ones.
func (g *gathering) eachStored(ctx context.Context, name string, wanted []edit.Ref, visit func(o objects.Object, from i18n.Text)) error {
	config := func() (cluster.Config, error) { return g.fleet.Config, nil }
	source, err := objects.Open(ctx, name, objects.Options{Config: config, Fleet: g.w.Fleet, ListWithin: g.w.ObserveTimeout()})
	if err != nil {
		return err
	}
	defer source.Close()
	if signer := source.Info().UntrustedSigner; signer != "" { // a repair would create its objects without asking
		return plan.UntrustedWarning(signer).Err()
	}
	for _, ref := range wanted {
		ref.Name = cmp.Or(ref.Name, "*")
		err := source.Each(ctx, strings.TrimSuffix(ref.Key(), "*"), func(o objects.Object) error {
			visit(o, i18n.Verbatim(name))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
