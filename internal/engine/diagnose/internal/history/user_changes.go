package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// HasMoreUserChanges reports whether users have changed more in a source than on a serving member.
func HasMoreUserChanges(v view.Cluster, source string) bool {
	return slices.ContainsFunc(v.InState(cluster.StateServing), func(serving view.Member) bool {
		return v.Facts.Compared.Lead(source, serving.SourceID()) > 0
	})
}

// LeadsAllMembers reports whether users have changed more in a source than on each member of the lineage
// that it was compared with. It returns false if there is no such member.
func LeadsAllMembers(v view.Cluster, source string) (leads bool) {
	for _, m := range v.Members {
		if _, compared := v.Facts.Compared.Between(source, m.SourceID()); !compared || !v.SameLineage(m) {
			continue
		}
		if v.Facts.Compared.Lead(source, m.SourceID()) <= 0 {
			return false
		}
		leads = true
	}
	return leads
}

// ObjectsContradict explains why the objects of two members cannot be from one history. It returns the
// zero Text if they can, or were not compared.
func ObjectsContradict(v view.Cluster, a, b view.Member) i18n.Text {
	changes, _ := v.Facts.Compared.Between(a.SourceID(), b.SourceID())
	// Only a member's own db and WAL together stand for its history.
	if !changes.Forked || a.HasMismatchedWAL() || b.HasMismatchedWAL() {
		return i18n.Text{}
	}
	return i18n.Textf("%s and %s have different writes after revision %d", a.Config.Name, b.Config.Name, changes.SharedRevision)
}
