package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// RestoredByHand reports whether the members' WALs begin with a restore that Salvor did not do.
func RestoredByHand(v view.Cluster) bool {
	restored := func(m view.Member) bool { return v.SameLineage(m) && m.WALShowsRestore() }
	return slices.ContainsFunc(v.Members, restored) && !v.LineageBuiltBySalvor()
}

// RecentlyRestoredByHand reports whether the cluster is serving, and has had little use since
// a restore by hand. A restore keeps the revision, but restarts the raft index.
func RecentlyRestoredByHand(v view.Cluster) bool {
	inUse := func(m view.Member) bool {
		live, responds := m.Facts.Live.Get()
		return responds && v.SameLineage(m) && live.Index >= cluster.YoungClusterLimit
	}
	return v.QuorumServing && RestoredByHand(v) && !slices.ContainsFunc(v.Members, inUse)
}

// LostByBump returns the source with the most writes that a serving cluster has lost in a restore
// with --bump-revision. Old files count only for a while, because the operator may keep them.
// The vault's newest backup counts until the cluster is backed up again.
func LostByBump(v view.Cluster) (newerData, bool) {
	var sources []newerData
	if RecentlyRestoredByHand(v) {
		sources = CopyRevisions(v)
		for _, b := range v.Snapshots() {
			if db, read := b.DB.Get(); read && v.IsIntactSnapshot(b) {
				sources = append(sources, newerData{ID: view.SnapshotID(b.Host, b.Path), Revision: db.Revision})
			}
		}
	}
	// A file that has the billion too was saved since, or shows that an earlier restore added it.
	own := OwnRevision(v)
	if slices.ContainsFunc(sources, func(s newerData) bool { return !cluster.OneBumpBehind(own, s.Revision) }) {
		sources = nil
	}
	if id, known := v.Facts.Identity.Get(); known && v.QuorumServing && id.RevisionIn != "" {
		sources = append(sources, newerData{ID: id.RevisionIn, Revision: id.Revision})
	}
	return AheadOfBump(v, own, sources)
}

// CopyRevisions returns the revision of each usable copy of a data dir.
func CopyRevisions(v view.Cluster) (copies []newerData) {
	for _, c := range CopiesAsMembers(v) {
		if r, known := c.Revision().Get(); known {
			copies = append(copies, newerData{ID: c.Config.Name, Revision: r})
		}
	}
	return copies
}

// AheadOfBump returns the source with the most writes among those that are behind the revision
// own only because a restore by hand raised it.
func AheadOfBump(v view.Cluster, own int64, sources []newerData) (best newerData, found bool) {
	if !RestoredByHand(v) {
		return best, false
	}
	for _, s := range sources {
		if cluster.HiddenByBump(own, s.Revision) && s.Revision > best.Revision {
			best, found = s, true
		}
	}
	return best, found
}
