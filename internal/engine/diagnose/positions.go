package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// position identifies an entry in the raft log. Positions are ordered by term, then by index.
type position struct{ term, index uint64 }

func (p position) less(o position) bool {
	return p.term < o.term || p.term == o.term && p.index < o.index
}

func (c Candidate) position() position { return position{c.LastTerm, c.LastIndex} }

// positionOf returns the end of a member's WAL. If the WAL is damaged only in a part that the db
// has already applied, it returns the position that the db and the rest of the WAL reach together.
func positionOf(m memberView) position {
	d := m.facts.Disk
	if !d.OK || !d.Value.Log.OK {
		if d.OK && usableDB(m) && d.Value.DB.OK {
			return position{d.Value.DB.Value.Term, d.Value.DB.Value.ConsistentIndex}
		}
		return position{}
	}
	log := d.Value.Log.Value
	p := position{log.LastTerm, log.LastIndex}
	if reach := (position{log.ReachTerm, log.ReachIndex}); usableDB(m) && p.less(reach) {
		p = reach
	}
	return p
}

func modified(m memberView) time.Time {
	if !m.facts.Disk.OK {
		return time.Time{}
	}
	return m.facts.Disk.Value.Modified
}

// revisionOf returns the revision that a member's db and WAL lead to. It is an upper bound, because
// entries beyond the db can be transactions that changed nothing.
func revisionOf(m memberView) cluster.Known[int64] {
	out := cluster.Unknown[int64]("the db cannot be read")
	if m.facts.Live.OK {
		out = cluster.Is(m.facts.Live.Value.Revision)
	}
	if d := m.facts.Disk; d.OK && d.Value.DB.OK {
		rev := d.Value.DB.Value.Revision
		if d.Value.Log.OK {
			rev += d.Value.Log.Value.RevisionsBeyondDB
		}
		out = cluster.Is(max(out.Value, rev))
	}
	return out
}

// usableDB reports whether a member's db is fully readable. The db of a running member is locked,
// and counts as usable if the member responds.
func usableDB(m memberView) bool {
	d := m.facts.Disk
	if !d.OK || !d.Value.DB.OK && !m.facts.Live.OK {
		return false
	}
	return !slices.ContainsFunc(d.Value.Damage, affectsDB)
}

// affectsDB reports whether damage makes the db unreadable.
func affectsDB(d cluster.Damage) bool {
	return d.Kind == cluster.DamageDB || d.Kind == cluster.DamageDBMissing || d.Kind == cluster.DamageDBTruncated
}

// walIntact reports whether a member's WAL has entries and can be read to its end.
func walIntact(m memberView) bool {
	d := m.facts.Disk
	return d.OK && d.Value.Log.OK && d.Value.Log.Value.Whole && d.Value.Log.Value.LastIndex > 0
}
