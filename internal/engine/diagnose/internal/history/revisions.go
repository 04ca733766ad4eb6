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
	note := func(r int64) {
		if !out.OK || r > out.Value {
			out = cluster.Is(r)
		}
	}
	// The revision of a WAL is an upper bound, because not every entry creates a revision. Only the
	// most advanced WAL's bound counts: a shorter WAL cannot really lead to a higher revision.
	var furthest view.Member
	for _, m := range v.Members {
		if !v.SameLineage(m) || !m.Revision().OK || m.JoinedWithoutData() {
			continue
		}
		note(m.AppliedRevision())
		sameEndLowerBound := furthest.Position() == m.Position() && m.Revision().Value < furthest.Revision().Value
		if furthest.Position().Less(m.Position()) || sameEndLowerBound || furthest.Config.Name == "" {
			furthest = m
		}
	}
	if r := furthest.Revision(); r.OK {
		note(r.Value)
	}
	if furthest.State == cluster.StateReverted { // a reverted WAL lacks the writes of the intact members
		for _, m := range v.IntactVoters() {
			note(m.Revision().Value)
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

// maxWitnessLead is how far a witness may be ahead of all other sources before it is ignored. It
// allows for several rebuilds, each of which adds one billion to the revision.
const maxWitnessLead = 10_000_000_000

// externalRevisions returns the revisions recorded by this cluster's witnesses and snapshots. It
// leaves out implausible witnesses.
func externalRevisions(v view.Cluster) (witnesses, snapshots []int64) {
	highestOther := int64(0)
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if s.DB.OK && !s.Stray && len(s.Damage) == 0 && s.Trailer == cluster.TrailerGood && v.OfThisCluster(s.DB.Value.Members) {
				snapshots = append(snapshots, s.DB.Value.Revision)
				highestOther = max(highestOther, s.DB.Value.Revision)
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
		highestOther = max(highestOther, m.Revision().Value)
		if v.HasDBWithoutWAL(m) {
			snapshots = append(snapshots, m.Revision().Value)
		}
	}
	for _, h := range v.Facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= highestOther+maxWitnessLead {
				witnesses = append(witnesses, w.Revision.Value)
			}
		}
	}
	return witnesses, snapshots
}

// OwnBackups returns the vault backups for which IsOwnBackup is true.
func OwnBackups(v view.Cluster) []cluster.BackupFacts {
	return slices.DeleteFunc(slices.Clone(v.Facts.Backups.Value), func(b cluster.BackupFacts) bool { return !IsOwnBackup(v, b) })
}

// IsOwnBackup reports whether a backup is trusted and has the lineage's cluster ID. It returns false while
// a quorum serves, because the cluster may have been restored from an older backup since.
func IsOwnBackup(v view.Cluster, b cluster.BackupFacts) bool {
	return !v.QuorumServing && v.Lineage.OK && !b.Untrusted && !b.Superseded && b.ClusterID == v.Lineage.Value.String()
}

// quorumRevision returns the revision that the WALs of a quorum are known to reach, or 0. Any leader
// that they elect has that revision.
func quorumRevision(v view.Cluster) int64 {
	var revisions []int64
	latestTerm := uint64(0)
	for _, m := range v.IntactVoters() {
		log := m.Facts.Disk.Value.Log.Value
		if !m.WALIntact() || log.LastTerm < latestTerm {
			continue // a leader of a later term may discard this WAL's extra entries
		}
		if log.LastTerm > latestTerm {
			latestTerm, revisions = log.LastTerm, nil
		}
		r := m.AppliedRevision()
		if log.Exact {
			r = m.Revision().Value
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
	note := func(r int64) {
		if !out.OK || r > out.Value {
			out = cluster.Is(r)
		}
	}
	for _, m := range v.Members {
		switch {
		case !v.SameLineage(m):
		case m.Facts.Live.OK:
			note(m.Facts.Live.Value.Revision)
		case m.Facts.Disk.OK && m.Facts.Disk.Value.DB.OK:
			note(m.Facts.Disk.Value.DB.Value.Revision)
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
