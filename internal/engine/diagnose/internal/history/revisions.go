package history

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// HighestRevision returns the highest revision that any source may have reached. It is unknown if
// there are only snapshots, because a snapshot does not show what was written after it.
func HighestRevision(v view.Cluster) cluster.Known[int64] {
	out := cluster.Unknown[int64]("no member, WAL or witness shows the latest revision")
	if slices.ContainsFunc(v.Members, func(m view.Member) bool { return v.SameLineage(m) && m.WALIntact() }) {
		out = cluster.Unknown[int64]("the WALs are intact, but there is no db to replay them on")
	}
	note := func(r int64) { out = atLeast(out, r) }
	// The revision of a WAL is an upper bound, because not every entry creates a revision. Only the
	// most advanced WAL's bound counts: a shorter WAL cannot really lead to a higher revision.
	var furthest view.Member
	var furthestBound int64
	for _, m := range v.Members {
		bound, known := m.Revision().Get()
		if !known || !v.SameLineage(m) || m.JoinedWithoutData() {
			continue
		}
		note(m.AppliedRevision())
		sameEndLowerBound := furthest.Position() == m.Position() && bound < furthestBound
		if furthest.Position().Less(m.Position()) || sameEndLowerBound || furthest.Config.Name == "" {
			furthest, furthestBound = m, bound
		}
	}
	if furthest.Config.Name != "" {
		note(furthestBound)
	}
	if furthest.State == cluster.StateReverted { // a reverted WAL lacks the writes of the intact members
		for _, m := range v.IntactVoters() {
			if r, known := m.Revision().Get(); known {
				note(r)
			}
		}
	}
	witnesses, snapshots := externalRevisions(v)
	for _, r := range witnesses {
		note(r)
	}
	if out.OK {
		for _, r := range snapshots {
			note(r)
		}
	}
	return out
}

// atLeast returns the highest revision so far, once r is known to exist.
func atLeast(highest cluster.Known[int64], r int64) cluster.Known[int64] {
	if before, known := highest.Get(); known {
		r = max(r, before)
	}
	return cluster.Is(r)
}

// maxWitnessLead is how far a witness may be ahead of all other sources before it is ignored. It
// allows for several rebuilds, each of which adds one billion to the revision.
const maxWitnessLead = 10_000_000_000

// externalRevisions returns the revisions recorded by this cluster's witnesses and snapshots. It
// leaves out implausible witnesses.
func externalRevisions(v view.Cluster) (witnesses, snapshots []int64) {
	highestOther := int64(0)
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if r, isOwn := v.OwnRevisionIn(s); isOwn && !s.Stray && len(s.Damage) == 0 && s.Trailer == cluster.TrailerGood {
				snapshots, highestOther = append(snapshots, r), max(highestOther, r)
			}
		}
	}
	if r, _ := recordedRevision(v); r > 0 {
		snapshots, highestOther = append(snapshots, r), max(highestOther, r)
	}
	for _, b := range OwnBackups(v) {
		snapshots = append(snapshots, b.Revision)
		highestOther = max(highestOther, b.Revision)
	}
	for _, m := range v.Members {
		r, known := m.Revision().Get()
		if !known {
			continue
		}
		if highestOther = max(highestOther, r); v.HasDBWithoutWAL(m) {
			snapshots = append(snapshots, r)
		}
	}
	for _, w := range v.Witnesses() {
		if w.Revision <= highestOther+maxWitnessLead {
			witnesses = append(witnesses, w.Revision)
		}
	}
	return witnesses, snapshots
}

// OwnBackups returns the vault backups for which IsOwnBackup is true.
func OwnBackups(v view.Cluster) []cluster.BackupFacts {
	return slices.DeleteFunc(slices.Clone(v.ListedBackups()), func(b cluster.BackupFacts) bool { return !IsOwnBackup(v, b) })
}

// IsOwnBackup reports whether a backup is trusted and has the lineage's cluster ID. It returns false while
// a quorum serves, because the cluster may have been restored from an older backup since.
func IsOwnBackup(v view.Cluster, b cluster.BackupFacts) bool {
	return !v.QuorumServing && !b.Untrusted && !b.Superseded && v.IsLineage(b.ClusterID)
}

// quorumRevision returns the revision that the WALs of a quorum are known to reach, or 0. Any leader
// that they elect has that revision.
func quorumRevision(v view.Cluster) int64 {
	var revisions []int64
	latestTerm := uint64(0)
	for _, m := range v.IntactVoters() {
		log, read := m.Log()
		if !read || !m.WALIntact() || log.LastTerm < latestTerm {
			continue // a leader of a later term may discard this WAL's extra entries
		}
		if log.LastTerm > latestTerm {
			latestTerm, revisions = log.LastTerm, nil
		}
		r := m.AppliedRevision()
		if replayed, known := m.Revision().Get(); known && log.Exact {
			r = replayed
		}
		revisions = append(revisions, r)
	}
	if len(revisions) < v.Quorum {
		return 0
	}
	slices.SortFunc(revisions, func(a, b int64) int { return cmp.Compare(b, a) })
	return revisions[v.Quorum-1]
}

// ConfirmedRevision returns the highest revision that certainly existed. Unlike HighestRevision, it
// does not count revisions that a WAL only may contain.
func ConfirmedRevision(v view.Cluster) cluster.Known[int64] {
	out := cluster.Unknown[int64]("no member, db or witness shows the latest revision")
	note := func(r int64) { out = atLeast(out, r) }
	for _, m := range v.Members {
		live, responds := m.Facts.Live.Get()
		switch db, hasDB := m.DB(); {
		case !v.SameLineage(m):
		case responds:
			note(live.Revision)
		case hasDB:
			note(db.Revision)
		}
	}
	witnesses, snapshots := externalRevisions(v)
	for _, r := range append(witnesses, snapshots...) {
		note(r)
	}
	if r := quorumRevision(v); r > 0 {
		note(r)
	}
	return out
}
