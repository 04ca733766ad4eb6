package walship

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

const (
	// sweepBytes is the average amount that a sweep reads per round. Object stores charge for reads.
	sweepBytes = 1 << 20
	// requestBytes is the least that a segment counts for, which limits the number of requests.
	requestBytes = 64 << 10
	// readAttempts is the number of rounds in which a read must fail before it is reported.
	readAttempts = 3
)

// scrubber reads a target's segments periodically, to find damage before a recovery does.
type scrubber struct {
	// recent covers the log after the newest backup, and older the rest. They are separate
	// so that days of history do not delay the part that a recovery needs.
	recent, older sweep
	started       bool
}

// sweep goes through segments from the newest to the oldest, and then starts over.
type sweep struct {
	below    uint64 // the first entry of what was read last
	credit   int64  // bytes that may be read; negative after a large segment
	failures int
}

// next returns the entries to read in this round. all is sorted by first entry.
func (w *sweep) next(all raftlog.Segments) (span raftlog.Span, ok bool) {
	w.credit = min(w.credit+sweepBytes, sweepBytes)
	if rest := all.Where(func(one raftlog.Segment) bool { return one.First < w.below }); len(rest) > 0 {
		all = rest
	}
	for _, one := range slices.Backward(all) {
		if w.credit <= 0 {
			break
		}
		w.credit -= max(one.Size, requestBytes)
		span, ok = raftlog.Span{First: one.First, Last: max(span.Last, one.Last)}, true
	}
	return span, ok
}

// scrub checks the next segments of both sweeps. The store remembers damaged entries as
// missing, so they are shipped again like any gap. Other faults call for a new backup.
func (l *lane) scrub(ctx context.Context, s *scrubber, t raftlog.Timeline, all raftlog.Segments) {
	due := all
	// A merge verifies what it reads. Only an idle cluster leaves a segment unmerged.
	merged := all.Where(func(one raftlog.Segment) bool { return one.Level > raftlog.Shipped })
	if s.started && len(all)-len(merged) > 2 {
		due = merged
	}
	s.started = true
	based := l.progress(t).baseIndex
	for _, w := range []*sweep{&s.recent, &s.older} {
		wantRecent := w == &s.recent
		span, ok := w.next(due.Where(func(one raftlog.Segment) bool { return (one.Last >= based) == wantRecent }))
		if !ok {
			continue
		}
		faults := l.Store.Check(ctx, l.target, all, t, span, l.Keys)
		if slices.ContainsFunc(faults, func(f raftlog.Fault) bool { return f.Kind == raftlog.ReadFailed }) {
			if w.failures++; w.failures < readAttempts || ctx.Err() != nil {
				continue
			}
		}
		w.below, w.failures = span.First, 0
		for _, f := range faults {
			l.noteFault(t, f)
		}
	}
}

// noteFault records a fault that calls for a new backup, and logs unreadable entries once.
func (l *lane) noteFault(t raftlog.Timeline, f raftlog.Fault) {
	var isNew bool
	l.update(t, func(p *progress) {
		if f.Kind == raftlog.Lost || f.Kind == raftlog.NotShipped {
			p.baseMissing = p.baseMissing || p.baseIndex > 0 && f.Last >= p.baseIndex
		} else if f.Last > p.unreadable.Last {
			p.unreadable, isNew = f, true
		}
	})
	if isNew {
		l.Log.With("target", l.target.Name()).Error("log: cannot be replayed from target %s: %s", l.target.Name(), f)
	}
}
