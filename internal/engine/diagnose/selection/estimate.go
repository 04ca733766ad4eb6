package selection

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// hasEstimatedRevision reports whether c is a survivor whose revision can be too high, because not
// every WAL entry changes a key.
func hasEstimatedRevision(v view.Cluster, c Candidate) bool {
	m := v.Member(c.Member)
	isExact := c.DB == c.Member && m.WALIntact() && m.Facts.Disk.Value.Log.Value.Exact
	return c.Kind == FromSurvivor && !isExact
}

// lowestRevision returns the revision that c certainly reaches. For an estimate, that is the revision
// of the db that the WAL is replayed on.
func lowestRevision(v view.Cluster, c Candidate) int64 {
	if !hasEstimatedRevision(v, c) {
		return c.Revision.Value
	}
	base, _ := ContentsOf(v, c)
	return min(c.Revision.Value, max(base.Value.Revision, v.Member(c.Member).AppliedRevision()))
}

// passes reports whether a copy with the given revision may have writes that c lacks. Unless the
// copy is known to end outside c's WAL, it must exceed even an estimate.
func passes(v view.Cluster, revision int64, endsOutside bool, c Candidate) bool {
	return revision > c.Revision.Value || endsOutside && revision > lowestRevision(v, c)
}

// snapshotPasses is passes for a snapshot. A restore starts the raft index again, so after one the
// snapshot must share writes with the WAL for the indexes to be comparable.
func snapshotPasses(v view.Cluster, b view.Snapshot, c Candidate) bool {
	m, db := v.Member(c.Member), b.DB.Value
	sameLog := m.Facts.Disk.Value.Log.Value.Restored == 0 || sharesHistory(v, b, m)
	replacesTail := db.Term > c.LastTerm && db.ConsistentIndex > m.CommittedUpTo()
	return passes(v, db.Revision, sameLog && (db.ConsistentIndex > c.LastIndex || replacesTail), c)
}

// dbPasses is passes for a db without a WAL. A db from a fork passes too, because such a db is
// listed as a source only if it passes.
func dbPasses(v view.Cluster, db cluster.DB, c Candidate) bool {
	term := v.Member(c.Member).Facts.Disk.Value.Log.Value.TermAt(db.ConsistentIndex)
	inOtherTerm := term > 0 && db.Term > 0 && db.Term != term
	return passes(v, db.Revision, db.ConsistentIndex > c.LastIndex || db.Term > c.LastTerm || inOtherTerm, c)
}
