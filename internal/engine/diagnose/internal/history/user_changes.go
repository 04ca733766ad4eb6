package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// SharedRevision returns the revision of the last write that two sources both still have. Their
// histories cannot have split before it. It needs no old revisions, so it also works after a compaction.
func SharedRevision(a, b cluster.ObjectDigests) (revision int64) {
	for key, x := range a {
		switch y := b[key]; {
		case x == y:
			revision = max(revision, x.Modified)
		case x.UID != "" && x.UID == y.UID && x.Created == y.Created:
			revision = max(revision, x.Created)
		}
	}
	return revision
}

// ChangesAfter returns the users' changes that own has and other lacks, given their shared revision.
// An object that only one of them has was deleted by the other if it existed at that revision.
func ChangesAfter(shared int64, own, other cluster.ObjectDigests) cluster.UserChanges {
	changes := cluster.UserChanges{SharedRevision: shared}
	var created []string
	for key, x := range own {
		y, inBoth := other[key]
		onlyStatusIsNew := x.UID == y.UID && x.Generation < y.Generation
		switch {
		case x.Automatic || x.Modified <= shared:
		case !inBoth && x.Created > shared:
			created = append(created, key)
		case inBoth && x.Sum != y.Sum && !onlyStatusIsNew:
			changes.Changed++
		}
	}
	for key, y := range other {
		if _, inBoth := own[key]; !inBoth && !y.Automatic && y.Created <= shared {
			changes.Deleted++
		}
	}
	slices.Sort(created)
	for _, key := range created {
		changes.Created.Add(key)
	}
	return changes
}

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
