package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// RestoredByHand reports whether the members' WALs begin with a restore that Salvor did not do.
func RestoredByHand(f cluster.Facts) bool { return newView(f).restoredByHand() }

// restoredByHand reports whether the members' WALs begin with a restore that Salvor did not do.
func (v view) restoredByHand() bool {
	restored := func(m memberView) bool { return v.sameLineage(m) && m.facts.Disk.Value.Log.Value.Restored > 0 }
	return slices.ContainsFunc(v.members, restored) && !v.built(v.lineage.Value)
}

// recentlyRestoredByHand reports whether the cluster is serving, and has had little use since
// such a restore. A restore keeps the revision, but restarts the raft index.
func (v view) recentlyRestoredByHand() bool {
	inUse := func(m memberView) bool {
		return v.sameLineage(m) && m.facts.Live.Value.Index >= cluster.YoungClusterLimit
	}
	return v.quorumServing && v.restoredByHand() && !slices.ContainsFunc(v.members, inUse)
}

// podsLostByRestore returns the running pods that a cluster does not know right after a restore
// by hand. At any other time, such pods are more likely to have been force-deleted.
func (v view) podsLostByRestore() []occurrence {
	if !v.recentlyRestoredByHand() {
		return nil
	}
	return findPhantoms(v)
}

// HiddenByBump reports whether data at revision other has more writes than a cluster at revision
// own, if a restore added one billion to own, as the manuals of etcd and Kubernetes advise.
func HiddenByBump(own, other int64) bool {
	return own > revisionBump && own-other < revisionBump && OneBumpBehind(own, other)
}

// OneBumpBehind reports whether other is so far behind own that a restore with a revision bump
// must lie between them.
func OneBumpBehind(own, other int64) bool { return own-other > revisionBump/2 }

// lostByBump returns the source with the most writes that a serving cluster has lost in a restore
// with --bump-revision. Old files count only for a while, because the operator may keep them.
// The vault's newest backup counts until the cluster is backed up again.
func (v view) lostByBump() (newerData, bool) {
	var sources []newerData
	if v.recentlyRestoredByHand() {
		sources = v.copyRevisions()
		for _, b := range v.backups() {
			if v.isIntactBackup(b) {
				sources = append(sources, newerData{id: snapshotID(b.host, b.Path), revision: b.DB.Value.Revision})
			}
		}
	}
	// A file that has the billion too was saved since, or shows that an earlier restore added it.
	own := v.ownRevision()
	if slices.ContainsFunc(sources, func(s newerData) bool { return !OneBumpBehind(own, s.revision) }) {
		sources = nil
	}
	if id := v.facts.Identity.Value; v.quorumServing && id.RevisionIn != "" {
		sources = append(sources, newerData{id: id.RevisionIn, revision: id.Revision})
	}
	return v.aheadOfBump(own, sources)
}

// copyRevisions returns the revision of each usable copy of a data dir.
func (v view) copyRevisions() (copies []newerData) {
	for _, c := range v.copiesAsMembers() {
		copies = append(copies, newerData{id: c.cfg.Name, revision: revisionOf(c).Value})
	}
	return copies
}

// aheadOfBump returns the source with the most writes among those that are behind the revision
// own only because a restore by hand raised it.
func (v view) aheadOfBump(own int64, sources []newerData) (best newerData, found bool) {
	if !v.restoredByHand() {
		return best, false
	}
	for _, s := range sources {
		if HiddenByBump(own, s.revision) && s.revision > best.revision {
			best, found = s, true
		}
	}
	return best, found
}
