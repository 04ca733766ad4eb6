package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// count returns the loss that the other copies show. Its numbers are lower bounds.
func (e *evidence) count(c *source) Loss {
	l := Loss{Since: e.lostSince(c), SinceIsFileTime: c.Loss.SinceIsFileTime, Revisions: e.revisionsLost(c), OtherHistories: e.otherHistories(c)}
	l.Objects, l.Sample = e.objectsLost(c, l)
	// A conflict is no longer reported once the cluster passes the revision of a copy that a restore left behind.
	mayBeLeftByRestore := c.Kind == FromCopy && history.RestoredByHand(e.v)
	mayHaveSplit := e.conflicting || len(l.OtherHistories) > 0 || mayBeLeftByRestore
	// An empty replacement cluster is no fork: it started later.
	l.Forked = mayHaveSplit && !l.Since.IsZero() && len(e.replaced) == 0
	for _, m := range e.v.Members {
		l.SeparateSQLite = l.SeparateSQLite || m.OnSQLite()
		if m.State == cluster.StateOtherCluster && m.IsAlone() && c.Member != m.Config.Name {
			l.SeparateWrites += writesAlone(m)
		}
	}
	return l
}

// revisionsLost returns how many revisions are known to exist beyond those of x. The number is unknown
// unless every other copy comes before or after x in one history, and the revisions are exact.
func (e *evidence) revisionsLost(x *source) cluster.Known[int64] {
	isUnmeasured := x.Integrity == Unusable && (!x.Stored() || !x.Revision.OK)
	switch {
	case isUnmeasured:
		return cluster.Unknown[int64]("not compared")
	case len(e.replaced) > 0:
		return cluster.Unknown[int64]("the cluster was replaced")
	case x.NeedsPageRecovery:
		return cluster.Unknown[int64]("the loss is known only after the db is read")
	case e.mayHaveTwoHistories(x):
		return cluster.Unknown[int64]("there may be two histories")
	case x.Stored() && !e.highest.OK:
		return e.highest
	case e.conflicts.InProcess && x.wal.RunsOnDeletedFiles() && !x.wal.Linearizable():
		return cluster.Unknown[int64]("%s has no quorum, so it may lack acknowledged writes", x.Member)
	case x.Kind == FromSurvivor && x.wal.State == cluster.StateServing && !e.conflicting:
		return cluster.Unknown[int64]("the cluster is still accepting writes")
	}
	lost := e.revisionsBeyond(x)
	// A copy from another history can have writes that x lacks, and yet no higher revision.
	mayHideFork := e.conflicts.Rewound || e.conflicting && x.Stored()
	switch n, known := lost.Get(); {
	case !known:
		return lost
	case x.Kind == FromPages && n > 0:
		return cluster.Unknown[int64]("at least %d {revision|revisions}", n)
	case x.Kind == FromPages:
		return cluster.Unknown[int64]("there is no WAL to compare with")
	case n == 0 && mayHideFork:
		return cluster.Unknown[int64]("there may be two histories")
	case n == 0 && x.Stored() && e.isAheadOfMembers(x):
		return cluster.Unknown[int64]("no up-to-date member is left to compare with")
	}
	return lost
}

// mayHaveTwoHistories reports whether writes may exist that come neither before x nor after it.
func (e *evidence) mayHaveTwoHistories(x *source) bool {
	hasForcedOthersOut := x.Kind == FromQuorum && len(e.forcedOut) > 0
	isForkedMember := e.membersForked && !x.Stored()
	return hasForcedOthersOut || isForkedMember || e.isOfOtherCluster(x) || e.conflicts.LeftBehind || len(LeftBehind(e.v)) > 0 || e.unrelatedTo(x) != nil
}

// isOfOtherCluster reports whether a stored source is known to hold a Kubernetes cluster that no member holds.
func (e *evidence) isOfOtherCluster(x *source) bool {
	isOther := func(m *source) bool { return m.data.IsOtherCluster(x.data) }
	isSame := func(m *source) bool { return m.data.Cluster == x.data.Cluster }
	return x.Stored() && slices.ContainsFunc(e.members, isOther) && !slices.ContainsFunc(e.members, isSame)
}

// unrelatedTo returns a copy that is known neither to come before x nor after it, or nil.
func (e *evidence) unrelatedTo(x *source) *source {
	for _, other := range e.toContain {
		if !x.competes && !x.outlived && x.Stored() {
			break // it was not compared
		}
		isCovered := e.relate(other, x).Covered() || x == e.best && other.competes && !slices.Contains(e.rivals, other)
		isLater := e.relate(x, other).Covered() || other == e.best && x.competes && !slices.Contains(e.rivals, x)
		// Whatever lies between a copy and the best one is on the same history, if both are.
		bothBeforeBest := e.best != nil && len(e.rivals) == 0 && x.competes && other.competes
		if other != x && !isCovered && !isLater && !bothBeforeBest {
			return other
		}
	}
	return nil
}

// revisionsBeyond returns how far the other copies and the witnesses are ahead of x.
func (e *evidence) revisionsBeyond(x *source) cluster.Known[int64] {
	reached, own := e.counted, x.Reached()
	switch {
	case x.wal.Linearizable() && (x.Kind == FromQuorum || e.conflicts.InProcess):
		return cluster.Is[int64](0)
	case x.Kind == FromDisks:
		reached, own = 0, max(own, history.OwnRevision(e.v))
		history.NoteNewerRevisions(e.v, own, func(r int64, _ string) { reached = max(reached, r) })
	}
	for _, other := range e.toContain {
		if other == x || e.relate(other, x).Covered() {
			continue
		}
		if e.relate(x, other).Covered() {
			reached = max(reached, other.Reached())
		}
		if !other.Revision.OK && other.Kind != FromVault && !other.mayAdvance() {
			return cluster.Unknown[int64]("%s has later entries, which were not replayed", other.ID)
		}
	}
	switch {
	case cluster.OneBumpBehind(reached, own):
		// The size of the bump is not known, and that restore may have started from older data than x.
		return cluster.Unknown[int64]("a restore appears to have bumped the revision since this data was saved")
	case reached > own && !x.Revision.OK, x.Stored() && !x.Revision.OK:
		return cluster.Unknown[int64]("%s", x.Revision.Explain())
	case reached <= own && x.Kind == FromSurvivor && hasWritesAfterDamage(x.wal):
		return cluster.Unknown[int64]("the WAL has later entries after the damage")
	}
	return cluster.Is(max(0, reached-own))
}

// hasWritesAfterDamage reports whether a damaged WAL shows more writes than a replay can reach.
func hasWritesAfterDamage(m view.Member) bool {
	log, read := m.Log()
	if !read || log.Intact {
		return false
	}
	applied := uint64(0) // without a db, the WAL's counts start at its first entry
	if db, read := m.DB(); read {
		applied = db.ConsistentIndex
	}
	reachable := int64(max(m.Position().Index, applied)-applied) - log.EntriesWithoutWrites
	return log.RevisionsBeyondDB > reachable
}

// isAheadOfMembers reports whether no member has all the writes of x.
func (e *evidence) isAheadOfMembers(x *source) bool {
	return len(e.members) > 0 && !slices.ContainsFunc(e.members, func(m *source) bool { return e.relate(x, m).Covered() })
}

// objectsLost returns the longest list of changes since c that any member has.
func (e *evidence) objectsLost(c *source, l Loss) (count cluster.Known[int64], objects []cluster.ChangedObject) {
	count = cluster.Unknown[int64]("no copy of the lost data is left to compare with")
	revision, exact := c.Revision.Get()
	switch {
	case c.isMembersData() && l.NoneKnown():
		return l.Revisions, nil
	case c.Kind == FromVault:
		return cluster.Unknown[int64]("the backup has not been fetched"), nil
	case c.Kind != FromSnapshot:
		return cluster.Unknown[int64]("not compared"), nil
	case !exact, e.isAheadOfMembers(c), e.unrelatedTo(c) != nil:
		return count, nil
	}
	most := int64(0)
	for _, m := range e.v.Members {
		for _, changes := range m.Facts.Changes {
			if n := changes.Changed + changes.Deleted; changes.Since == revision && n >= most {
				most, count, objects = n, cluster.Is(n), changes.Objects
			}
		}
	}
	return count, objects
}

// writesAlone returns at most how many writes a member has accepted as a cluster of one.
func writesAlone(m view.Member) int64 {
	log, read := m.Log()
	if !read { // each write has added a revision
		if revision, known := m.RevisionAtMost(); known {
			return max(0, revision-1)
		}
		return 0 // neither its files nor its process show any data
	}
	writes := log.Writes
	if m.Separate && len(log.Forced) > 0 { // the entries before the reset are the cluster's
		writes = min(writes, int64(log.LastIndex-min(log.LastIndex, slices.Max(log.Forced))))
	}
	if m.OnlyResetWrote(writes) {
		return 0
	}
	return writes
}
