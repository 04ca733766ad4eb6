package walship

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// maintenance is the state that the rounds of one session share.
type maintenance struct {
	unfillable map[raftlog.Span]bool // gaps that this member's WAL cannot fill
	scrubber   scrubber
}

// maintain lists the target once a round, and fills the gaps for which this member's WAL has the
// entries. If this agent holds the lease, it also scrubs and merges.
func (l *lane) maintain(ctx context.Context) {
	var errs errorLog
	var current session
	var lastRound time.Time
	var state *maintenance
	for wait.Sleep(ctx, min(l.Round, time.Second)) == nil {
		v := l.currentView()
		// One extra round finds out whether another agent has taken over from a silent member.
		probe := v.silentFor(takeoverGrace) && lastRound.Sub(v.answeredAt) < takeoverGrace
		due := v.session != current || probe || time.Since(lastRound) >= l.Round
		if v.Timeline == "" || !due {
			continue
		}
		if v.session != current {
			state = &maintenance{unfillable: map[raftlog.Span]bool{}}
		}
		current, lastRound = v.session, time.Now()
		if err := l.round(ctx, v, state); ctx.Err() == nil {
			errs.note(l.Shipper, i18n.Textf("maintaining target %s", l.target.Name()), err)
		}
	}
}

// listIntact lists the target's segments of the current timeline, without the entries that are
// found damaged.
func (l *lane) listIntact(ctx context.Context, v view, state *maintenance) (raftlog.Segments, error) {
	begin, before := time.Now(), l.progress(v.Timeline)
	all, err := l.Store.List(ctx, l.target)
	all = all.Of(v.Timeline)
	last, reached := all.Furthest().Last, l.currentView().reached
	l.update(v.Timeline, func(p *progress) {
		p.listedAt = begin
		if !v.ships() {
			p.err = err
		}
		if last > max(reached, p.lastListed) {
			p.othersShippedAt = begin
		}
		p.lastListed = max(p.lastListed, last)
	})
	if err != nil || !v.ships() {
		return all, err
	}
	l.scrub(ctx, &state.scrubber, v.Timeline, all)
	all = l.Store.Readable(all)
	l.update(v.Timeline, func(p *progress) {
		// If more was shipped meanwhile, the next round finds a gap instead.
		p.truncated = all.Furthest().Last < before.verified && p.verified == before.verified
	})
	return all, nil
}

// round lists a target, fills the gaps that it can, records the progress and merges segments.
func (l *lane) round(ctx context.Context, v view, state *maintenance) error {
	all, err := l.listIntact(ctx, v, state)
	if err != nil || len(all) == 0 {
		return err
	}
	spans := all.Spans()
	newest, known := spans[len(spans)-1], l.progress(v.Timeline)
	if newest.First != known.first {
		known.gap = l.Store.LastGap(ctx, all)
	}
	for i, s := range spans[1:] {
		if gap := (raftlog.Span{First: spans[i].Last + 1, Last: s.First - 1}); !state.unfillable[gap] {
			closed, failed := l.fillGap(ctx, v, all, gap)
			state.unfillable[gap], err = !closed && failed == nil, errors.Join(err, failed)
		}
	}
	l.update(v.Timeline, func(p *progress) {
		if p.first <= newest.Last { // otherwise a gap has opened since the listing
			p.first, p.gap = newest.First, known.gap
		}
		if !v.ships() {
			p.last = newest.Last
		}
		if err == nil {
			p.settled = min(p.last, newest.Last)
		}
	})
	if v.ships() {
		err = errors.Join(err, l.Store.Merge(ctx, all))
	}
	return err
}

// fillGap ships the entries of a gap, as far as this member's WAL has them. It also ships the entry
// after the gap, which lets a reader verify that both sides belong to the same history.
func (l *lane) fillGap(ctx context.Context, v view, all raftlog.Segments, gap raftlog.Span) (closed bool, err error) {
	if v.applied.Index <= gap.Last {
		return false, i18n.Errorf("the member has not applied the entries of a gap yet")
	}
	c, err := l.cursorAfter(ctx, v, all.Where(func(s raftlog.Segment) bool { return s.Last < gap.First }))
	if err != nil {
		return false, err
	}
	defer c.close()
	c.gapEndsAt = all.Where(func(s raftlog.Segment) bool { return s.First > gap.Last })[0].Earliest
	for c.tail.Last <= gap.Last {
		if err := c.read(v.applied); errors.Is(err, errOtherHistory) {
			return false, nil
		} else if err != nil || len(c.unsent) == 0 || c.skipsEntries() {
			return false, err
		}
		c.unsent = slices.DeleteFunc(c.unsent, func(e raftlog.Entry) bool { return e.Index > gap.Last+1 })
		if err := c.send(ctx, v.Timeline); err != nil {
			return false, err
		}
	}
	l.Log.With("target", l.target.Name()).Info("log: filled the gap from entry %d to %d on target %s", gap.First, gap.Last, l.target.Name())
	return true, nil
}
