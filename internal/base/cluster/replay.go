package cluster

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ErrReverted is the warning about the source that RankReplays reports as reverted.
var ErrReverted = i18n.Errorf("it lacks writes that another source has applied, so sources are ranked by revision")

// Replay is a db and the WAL that would be replayed on it. They can come from different members,
// because all members of a cluster log the same entries. Either may be missing or unreadable.
type Replay struct {
	DB, WAL DataDir
	// SameDataDir is true if the db and the WAL are from one data dir.
	SameDataDir bool
}

// Replay returns the replay of d's own WAL on its db.
func (d DataDir) Replay() Replay { return Replay{DB: d, WAL: d, SameDataDir: true} }

// StartsAfter reports whether entries are missing between an applied index and the WAL.
// A WAL without entries starts after its last snapshot record.
func (l Log) StartsAfter(applied uint64) bool {
	return applied+1 < l.FirstIndex || l.FirstIndex == 0 && applied < l.LastIndex
}

// Continues reports whether the WAL covers the range from an applied index to its own end.
// After a restore it starts at entry 1, but does not continue a db that lacks the restored data.
func (l Log) Continues(applied uint64) bool {
	return !l.StartsAfter(applied) && l.Restored <= applied && applied <= l.LastIndex
}

// End returns the last raft entry that the result of the replay contains.
func (r Replay) End() (term, index uint64) {
	db, wal := r.DB.DB.Value, r.WAL.Log.Value
	switch {
	case r.SameDataDir && r.WAL.Log.OK:
		return max(wal.ReachTerm, wal.TermAt(wal.ReachIndex)), wal.ReachIndex // etcd 3.4 stores no term in the db
	case r.usesWAL():
		return wal.LastTerm, wal.LastIndex
	}
	return db.Term, db.ConsistentIndex
}

// usesWAL reports whether the WAL continues the db. An unreadable db counts as empty.
func (r Replay) usesWAL() bool {
	db, wal := r.DB.DB.Value, r.WAL.Log.Value
	term := wal.TermAt(db.ConsistentIndex)
	otherHistory := term > 0 && db.Term > 0 && term != db.Term
	return r.WAL.Log.OK && wal.Continues(db.ConsistentIndex) && !otherHistory
}

// estimatedRevision estimates the revision after the replay. A WAL's writes are counted against its own
// db, so they are left out if that db is unreadable.
func (r Replay) estimatedRevision() int64 {
	db, wal, ownDB := r.DB.DB.Value, r.WAL.Log.Value, r.WAL.DB
	_, end := r.End()
	limit := max(db.Revision, 1) + int64(end-min(end, db.ConsistentIndex)) // one revision per entry
	switch {
	case ownDB.OK && !wal.StartsAfter(ownDB.Value.ConsistentIndex):
		return max(db.Revision, min(limit, ownDB.Value.Revision+wal.RevisionsBeyondDB))
	case wal.FromBootstrap:
		return max(db.Revision, min(limit, 1+wal.Writes))
	}
	return db.Revision
}

// RankReplays sorts the sources of one cluster, best first. Equal ones keep their order.
//
// The source that loses the fewest applied writes comes first. Among equals, raft's rule applies:
// the latest term wins, then the highest index. Raft's rule alone is not enough, because members on
// old disks can elect each other. If it would have chosen other data, that source is returned.
func RankReplays[T any](sources []T, replayOf func(T) Replay) (reverted T, found bool) {
	slices.SortStableFunc(sources, func(x, y T) int {
		a, b := replayOf(x), replayOf(y)
		return cmp.Or(byRaftPosition(a, b), byLeastWork(a, b))
	})
	raftOrder := slices.Clone(sources)
	lost := func(s T) (most int64) {
		for _, other := range raftOrder {
			most = max(most, replayOf(s).lostWrites(replayOf(other).DB))
		}
		return most
	}
	slices.SortStableFunc(sources, func(x, y T) int { return cmp.Compare(lost(x), lost(y)) })

	i := slices.IndexFunc(raftOrder, func(s T) bool { return replayOf(s).DB.DB.OK })
	if i < 0 || byRaftPosition(replayOf(raftOrder[i]), replayOf(sources[0])) >= 0 {
		return reverted, false
	}
	return raftOrder[i], true
}

// byRaftPosition sorts the replay with the latest term, and then the highest index, first.
func byRaftPosition(a, b Replay) int {
	aTerm, aIndex := a.End()
	bTerm, bIndex := b.End()
	return cmp.Or(cmp.Compare(bTerm, aTerm), cmp.Compare(bIndex, aIndex))
}

// byLeastWork prefers a member's own files, and then the db with the fewest entries to replay.
// A db alone comes last: a damaged WAL may have more entries after the damage than End can see.
func byLeastWork(a, b Replay) int {
	return cmp.Or(trueFirst(a.WAL.Log.OK, b.WAL.Log.OK), trueFirst(a.SameDataDir, b.SameDataDir),
		cmp.Compare(b.DB.DB.Value.ConsistentIndex, a.DB.DB.Value.ConsistentIndex))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// lostWrites returns the number of writes that other's db has applied and the replay would lose.
func (r Replay) lostWrites(other DataDir) int64 {
	wal, db := r.WAL.Log.Value, other.DB.Value
	term, end := r.End()
	missing := db.Revision - r.estimatedRevision()
	// If the term of the applied entry is unknown, only the revisions can be compared.
	appliedTerm := max(db.Term, other.Log.Value.TermAt(db.ConsistentIndex))
	hasAppliedEntry := appliedTerm > 0 && db.ConsistentIndex <= end && wal.TermAt(db.ConsistentIndex) <= appliedTerm
	switch {
	case missing <= 0:
		return 0
	case term == 0: // the replay's position is unknown too
		return missing
	case hasAppliedEntry, !r.DB.sameCluster(other):
		return 0
	case wal.Restored > 0 && wal.Restored != other.Log.Value.Restored:
		return 0 // a restore goes back on purpose
	case uint64(missing) > db.ConsistentIndex:
		return 0 // more revisions than entries: a revision bump
	}
	return missing
}

// sameCluster reports whether d and other are from one cluster. Only a WAL holds the cluster ID, so
// without one they must have a member in common.
func (d DataDir) sameCluster(other DataDir) bool {
	if d.ClusterID.OK && other.ClusterID.OK {
		return d.ClusterID.Value == other.ClusterID.Value
	}
	return slices.ContainsFunc(other.DB.Value.Members, func(m MemberEntry) bool {
		return m.ID == d.MemberID.Value || slices.ContainsFunc(d.DB.Value.Members, func(own MemberEntry) bool { return own.ID == m.ID })
	})
}
