package ship

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// tend lists the target once a round, closes the gaps that this member's log can, and
// merges where this agent has the turn.
func (l *lane) tend(ctx context.Context) {
	var trouble complaint
	var of session
	var tended time.Time
	hopeless := map[raftlog.Span]bool{} // gaps that this log cannot close
	for pause(ctx, min(l.Round, time.Second)) {
		v := l.look()
		if v.Timeline == "" || v.session == of && time.Since(tended) < l.Round {
			continue
		}
		if v.session != of {
			clear(hopeless)
		}
		of, tended = v.session, time.Now()
		if err := l.round(ctx, v, hopeless); ctx.Err() == nil {
			trouble.note(l.Shipper, "looking after target "+l.target.Name(), err)
		}
	}
}

func (l *lane) round(ctx context.Context, v view, hopeless map[raftlog.Span]bool) error {
	begin := time.Now()
	all, err := l.Store.List(ctx, l.target)
	l.note(v.Timeline, func(p *progress) {
		if p.listed = begin; !v.ships() {
			p.err = err
		}
	})
	if all = all.Of(v.Timeline); err != nil || len(all) == 0 {
		return err
	}
	spans := all.Spans()
	newest, known := spans[len(spans)-1], l.progress(v.Timeline)
	if newest.First != known.first {
		known.gap = l.Store.LastGap(ctx, all)
	}
	for i, s := range spans[1:] {
		if gap := (raftlog.Span{First: spans[i].Last + 1, Last: s.First - 1}); !hopeless[gap] {
			closed, failed := l.fill(ctx, v, all, gap)
			hopeless[gap], err = !closed && failed == nil, errors.Join(err, failed)
		}
	}
	l.note(v.Timeline, func(p *progress) {
		if p.first <= newest.Last { // else a gap has opened since the list was made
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

// fill ships the entries of a gap as far as this member's log has them, and the one
// behind it: by that one a reader sees that both sides are of one history.
func (l *lane) fill(ctx context.Context, v view, all raftlog.Segments, gap raftlog.Span) (closed bool, err error) {
	if v.applied.Index <= gap.Last {
		return false, errors.New("the member has not got as far as a gap yet")
	}
	c, err := l.behind(ctx, v, all.Where(func(s raftlog.Segment) bool { return s.Last < gap.First }))
	if err != nil {
		return false, err
	}
	defer c.close()
	c.latest = all.Where(func(s raftlog.Segment) bool { return s.First > gap.Last })[0].Earliest
	for c.tail.Last <= gap.Last {
		if err := c.read(v.applied); errors.Is(err, errOtherHistory) {
			return false, nil
		} else if err != nil || len(c.unsent) == 0 || c.jumps() {
			return false, err
		}
		c.unsent = slices.DeleteFunc(c.unsent, func(e raftlog.Entry) bool { return e.Index > gap.Last+1 })
		if err := c.send(ctx, v.Timeline); err != nil {
			return false, err
		}
	}
	l.Log("log: the gap from entry %d to %d on target %s is closed", gap.First, gap.Last, l.target.Name())
	return true, nil
}

// bases asks for a backup wherever the log begins anew: without one it is of no use.
func (s *Shipper) bases(ctx context.Context) {
	var trouble complaint
	for wait := time.Second; pause(ctx, wait); {
		v, err := s.look(), error(nil)
		for _, l := range s.lanes {
			p := l.progress(v.Timeline)
			if !v.ships() || p.first <= p.based || err != nil {
				continue
			}
			err = s.Base(ctx, v.Timeline, p.first)
			l.note(v.Timeline, func(now *progress) {
				if now.baseless = err != nil && wait > s.Round; err == nil {
					now.based = p.first
				}
			})
		}
		if wait = min(2*wait, 30*s.Round); err == nil {
			wait = time.Second
		}
		trouble.note(s, "making a backup to go on from", err)
	}
}
