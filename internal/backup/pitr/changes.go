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

// after reports whether a change is later than until. The zero time is no bound.
func (c Change) after(until time.Time) bool { return !until.IsZero() && c.At.After(until) }

// LastHour returns the start of the log's last hour before until, which may be zero. It returns the
// zero time if there is no log.
func (l *Log) LastHour(until time.Time) time.Time {
	reaches := l.Reaches()
	if len(reaches) == 0 {
		return time.Time{}
	}
	end := reaches[len(reaches)-1].To
	if !until.IsZero() && until.Before(end) {
		end = until
	}
	return end.Add(-time.Hour)
}

// Cursor holds the last entry that was read of each timeline.
type Cursor map[raftlog.Timeline]uint64

// Changes visits the writes between two times, in order. A zero time means no bound. The log records
// requests rather than results, so Changes omits the writes that it can tell lost a conflict.
// Damaged parts of the log are skipped with a warning.
func (l *Log) Changes(ctx context.Context, since, until time.Time, visit func(Change)) error {
	return l.NewChanges(ctx, Cursor{}, since, until, visit)
}

// NewChanges is Changes for a caller that follows the log. It downloads only what comes after the
// cursor, and advances the cursor, even if it fails later.
func (l *Log) NewChanges(ctx context.Context, visited Cursor, since, until time.Time, visit func(Change)) error {
	for {
		all := l.ranges()
		if len(all) == 0 {
			return l.outOfRange()
		}
		var err error
		for i := len(all) - 1; i >= 0 && err == nil; i-- { // oldest first
			s := all[i]
			span := s.between(since, until)
			span.First = max(span.First, visited[s.Timeline]+1) // nor may a retry after damage visit a change twice
			err = l.visitSpan(ctx, s, span, func(c Change) {
				visited[s.Timeline] = c.Index
				if !c.At.Before(since) && !c.after(until) {
					visit(c)
				}
			})
			if err == nil {
				visited[s.Timeline] = max(visited[s.Timeline], span.Last)
			}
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

// maxGuards limits memory use.
const maxGuards = 200_000

// visitSpan visits the writes in a span of entries. Each gets the time of the first mark that covers it.
func (l *Log) visitSpan(ctx context.Context, s logRange, span raftlog.Span, visit func(Change)) error {
	opener, err := l.vault.LogDecrypter()
	if err != nil {
		return err
	}
	var revisionBefore int64
	guards := walstream.Guards{Limit: maxGuards}
	return s.Read(ctx, opener, span, func(h raftlog.Header, entries []raftlog.Entry) error {
		marks := h.Marks
		for _, e := range entries {
			for len(marks) > 1 && marks[0].Index < e.Index {
				revisionBefore, marks = marks[0].Revision, marks[1:]
			}
			for _, w := range walstream.Entry(e).Writes() {
				if guards.Admit(w) {
					visit(Change{w, e.Index, marks[0].At, revisionBefore})
				}
			}
		}
		revisionBefore = h.End().Revision
		return nil
	})
}
