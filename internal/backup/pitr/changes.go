package pitr

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Change is a write in the log.
type Change struct {
	walstream.Write
	Index uint64
	// At is the latest time at which it can have been committed. RevisionBefore is a revision shortly
	// before it, or 0 if none is known.
	At             time.Time
	RevisionBefore int64
}

// Deletes reports whether a change removes its object, or updates one that is being deleted.
func (c Change) Deletes() bool {
	if c.Delete {
		return true
	}
	o, err := kube.DecodeBrief(string(c.Key), c.Value, false)
	return err == nil && o.Deleting
}

// Changes visits the writes between two times, in order. A zero time means no bound. The log records
// requests rather than results, so Changes omits the writes that it can tell lost a conflict.
// Damaged parts of the log are skipped with a warning.
func (l *Log) Changes(ctx context.Context, since, until time.Time, visit func(Change)) error {
	visited := map[raftlog.Timeline]uint64{}
	for {
		all := l.ranges()
		if len(all) == 0 {
			return l.outOfRange()
		}
		var err error
		for i := len(all) - 1; i >= 0 && err == nil; i-- { // oldest first
			s, lastVisited := all[i], visited[all[i].Timeline] // a retry after damage must not visit a change twice
			err = l.visitSpan(ctx, s, s.between(since, until), func(c Change) {
				if c.Index > lastVisited && !c.At.Before(since) && (until.IsZero() || !c.At.After(until)) {
					visited[s.Timeline] = c.Index
					visit(c)
				}
			})
		}
		if !l.skipDamage(err) {
			return err
		}
		l.remark("part of the log is damaged and cannot be replayed: %v", err)
	}
}

// between returns the entries of the segments that overlap a period, plus the entry before them.
func (s logRange) between(since, until time.Time) raftlog.Span {
	some := s.segments().Where(func(one raftlog.Segment) bool {
		return !one.Latest.Before(since) && (until.IsZero() || !one.Earliest.After(until))
	})
	if len(some) == 0 {
		return raftlog.Span{First: 1} // empty
	}
	return raftlog.Span{First: max(s.First, some[0].First-1), Last: some.Furthest().Last}
}

// visitSpan visits the writes in a span of entries. Each gets the time of the first mark that covers it.
func (l *Log) visitSpan(ctx context.Context, s logRange, span raftlog.Span, visit func(Change)) error {
	opener, err := l.vault.LogDecrypter()
	if err != nil {
		return err
	}
	var revisionBefore int64
	seen := guards{}
	return s.Read(ctx, opener, span, func(h raftlog.Header, entries []raftlog.Entry) error {
		marks := h.Marks
		for _, e := range entries {
			for len(marks) > 1 && marks[0].Index < e.Index {
				revisionBefore, marks = marks[0].Revision, marks[1:]
			}
			for _, w := range walstream.Entry(e).Writes() {
				if seen.allow(w) {
					visit(Change{w, e.Index, marks[0].At, revisionBefore})
				}
			}
		}
		revisionBefore = h.End().Revision
		return nil
	})
}

// guards holds, for each key, the expected revision in the last conditional write.
type guards map[string]guard

type guard struct {
	revision int64
	exists   bool
}

// maxGuards limits memory use. Conflicting writes are close together, so old guards can be dropped.
const maxGuards = 200_000

// allow reports whether a write can have succeeded. If two writes expect the same revision of a key,
// or both expect it to be missing, the second one failed.
func (g guards) allow(w walstream.Write) bool {
	last := g[string(w.Key)]
	revisionReused, alreadyCreated := w.Guard > 0 && w.Guard <= last.revision, w.Guard == 0 && last.exists
	if revisionReused || alreadyCreated {
		return false
	}
	if len(g) == maxGuards || len(w.End) > 0 {
		clear(g)
	}
	g[string(w.Key)] = guard{max(last.revision, w.Guard), !w.Delete}
	return true
}
