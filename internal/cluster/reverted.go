package cluster

import "errors"

// ErrReverted is the warning about a data dir for which IsRevertedFrom holds.
var ErrReverted = errors.New("it has a later term but fewer writes than another member, so sources are ranked by revision")

// IsRevertedFrom reports whether d's WAL ends in a later term than o's, although it lacks writes
// that o has applied. That happens when members on old disks elect each other. Ranking by term
// would then prefer the old data. It reports false if a db or WAL cannot be read.
func (d DataDir) IsRevertedFrom(o DataDir) bool {
	if !d.canReplay() || !o.DB.OK || !o.Log.OK || d.ClusterID != o.ClusterID {
		return false
	}
	wal := d.Log.Value
	if wal.Restored > 0 && wal.Restored != o.Log.Value.Restored {
		return false // a restore goes back on purpose
	}
	applied, term := o.DB.Value.ConsistentIndex, max(o.Log.Value.LastTerm, o.DB.Value.Term)
	lacksEntry := applied > wal.LastIndex || wal.TermAt(applied) > term
	// An entry adds at most one revision, so a larger difference comes from a revision bump.
	missing := o.DB.Value.Revision - d.RevisionWith(d)
	return wal.LastTerm > term && lacksEntry && missing > 0 && uint64(missing) <= applied
}

// RevisionWith estimates the revision of d's db after o's WAL is replayed on it. It returns the
// db's own revision if o's files do not show where the WAL ends.
func (d DataDir) RevisionWith(o DataDir) int64 {
	if !o.canReplay() {
		return d.DB.Value.Revision
	}
	return o.DB.Value.Revision + o.Log.Value.RevisionsBeyondDB
}

// canReplay reports whether the WAL is intact and continues from the db.
func (d DataDir) canReplay() bool {
	return d.DB.OK && d.Log.OK && d.Log.Value.Whole && d.DB.Value.ConsistentIndex+1 >= d.Log.Value.FirstIndex
}
