package selection

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// LeftBehind returns the histories that the cluster has left behind without Salvor, the longest first.
func LeftBehind(v view.Cluster) []cluster.LeftHistory {
	left, known := v.Facts.LeftBehind.Get()
	if !known {
		return nil // the vault was not read, which VaultOutage reports
	}
	return slices.SortedStableFunc(slices.Values(left), func(a, b cluster.LeftHistory) int {
		return cmp.Compare(b.Revision%cluster.RevisionBump, a.Revision%cluster.RevisionBump)
	})
}

// IsLeftBehind reports whether a candidate has the data of such a history, in the vault or as a file that was
// fetched from there.
func IsLeftBehind(f cluster.Facts, c Candidate) bool {
	left, known := f.LeftBehind.Get()
	return known && slices.ContainsFunc(left, c.hasDataOf)
}

func (c Candidate) hasDataOf(h cluster.LeftHistory) bool {
	return c.ID == h.Source().String() || c.Origin == h.Source().String()
}

// preferLeftBehind recommends the history that was left behind, and makes the cluster's own a rival.
// Revisions cannot rank them, because the cluster soon passes the revision that it had before.
func (s *sources) preferLeftBehind(d decision) decision {
	var left []*source
	for _, h := range LeftBehind(s.v) {
		usable := func(x *source) bool { return x.hasDataOf(h) && x.Integrity != Unusable }
		fetched := s.find(func(x *source) bool { return usable(x) && x.Kind == FromSnapshot })
		if x := cmp.Or(fetched, s.find(usable)); x != nil {
			left = append(left, x)
		}
	}
	if len(left) == 0 {
		return d
	}
	current := s.find(func(x *source) bool { return x.competes && x.isMembersData() })
	if choseMembers := d.best != nil && d.best.isMembersData(); choseMembers || current == nil {
		current = d.best
	}
	rivals := left[1:]
	if current != nil && !slices.Contains(left, current) {
		rivals = slices.Insert(rivals, 0, current)
	}
	return decision{best: left[0], rivals: rivals, needsName: true}
}
