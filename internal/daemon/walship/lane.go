package walship

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// lane serves one target, with a place in the log of its own: a slow one stops nobody.
type lane struct {
	*Shipper
	target target.Target
	wake   chan struct{}

	lock  sync.Mutex
	known progress
}

// progress is what a target was seen to hold of a timeline.
type progress struct {
	timeline raftlog.Timeline
	// first and last bound the entries behind the last gap. verified is the last one of
	// which more than a segment's name was read.
	first, last, verified uint64
	// settled is the entry up to which this agent's log can add nothing.
	settled uint64
	// gap is the last one, if there is any.
	gap *raftlog.Gap
	// listed is when the target was last asked for its list, moved when it last took something.
	listed, moved time.Time
	// lastListed is the last entry that any list has shown. othersAt is when a list last
	// showed new entries that only another agent can have shipped.
	lastListed uint64
	othersAt   time.Time
	// based is the entry that a backup is known to hold.
	based uint64
	// baseless is set if the backup that the log needs has vanished, was cut off by damage,
	// or repeatedly could not be made.
	baseless bool
	// unreadable is the newest fault that shipping again does not repair.
	unreadable raftlog.Fault
	// truncated is set if the target has lost its newest entries.
	truncated bool
	// newest is a later timeline that the target has: that of a recovery which was rolled back.
	newest raftlog.Timeline
	err    error
}

func (l *lane) progress(t raftlog.Timeline) progress {
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.known.timeline != t {
		return progress{}
	}
	return l.known
}

// note changes what is known of a timeline, unless that has ended.
func (l *lane) note(t raftlog.Timeline, change func(*progress)) {
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.look().Timeline != t {
		return
	}
	if l.known.timeline != t {
		l.known = progress{timeline: t}
	}
	change(&l.known)
}

// ship sends what is new whenever the member was asked, while this agent has the turn.
func (l *lane) ship(ctx context.Context) {
	var c *cursor
	var of session
	var sent time.Time
	var trouble complaint
	for {
		select {
		case <-l.wake:
		case <-ctx.Done():
			c.close()
			return
		}
		v := l.look()
		var truncated bool
		l.note(v.Timeline, func(p *progress) { truncated, p.truncated = p.truncated, false })
		if v.session != of || truncated {
			c.close()
			c, of, sent = nil, v.session, time.Time{}
		}
		if !v.ships() || l.Every > time.Second && time.Since(sent) < l.Every-time.Second/2 {
			continue
		}
		var err error
		sent = time.Now()
		if c, err = l.catchUp(ctx, v, c); ctx.Err() == nil {
			l.note(v.Timeline, func(p *progress) { p.err = err })
			trouble.note(l.Shipper, "shipping to target "+l.target.Name(), err)
		}
	}
}

// catchUp sends all that the member has applied, and gives the cursor to go on with.
func (l *lane) catchUp(ctx context.Context, v view, c *cursor) (_ *cursor, err error) {
	if c == nil {
		if c, err = l.resume(ctx, v); err != nil {
			return nil, err
		}
	}
	for l.look().session == v.session {
		if err := c.read(v.applied); err != nil {
			c.close()
			return nil, err
		}
		if len(c.unsent) == 0 {
			break
		}
		before := c.tail.Last
		if err := c.send(ctx, v.Timeline); err != nil {
			return c, err
		}
		l.note(v.Timeline, func(p *progress) {
			if c.tail.Gap != "" {
				p.gap = &raftlog.Gap{From: before + 1, To: c.tail.First - 1, Why: c.tail.Gap}
			}
			if c.tail.Prev == "" {
				p.first = c.tail.First
			}
			p.last, p.verified, p.moved = c.tail.Last, c.tail.Last, time.Now()
		})
	}
	return c, nil
}

// resume finds where the target's log ends. A segment that cannot be trusted counts as
// missing, and is shipped again.
func (l *lane) resume(ctx context.Context, v view) (c *cursor, err error) {
	for range 3 {
		var all raftlog.Segments
		if all, err = l.Store.List(ctx, l.target); err != nil {
			return nil, err
		}
		if timelines := all.Timelines(); len(timelines) > 0 && timelines[0] > v.Timeline {
			l.note(v.Timeline, func(p *progress) { p.newest = timelines[0] })
		}
		if c, err = l.behind(ctx, v, all.Of(v.Timeline)); !errors.Is(err, raftlog.ErrBad) {
			break
		}
		l.Log("log: %v", err)
	}
	if err == nil {
		l.note(v.Timeline, func(p *progress) { p.last, p.verified = c.tail.Last, c.tail.Last })
	}
	return c, err
}
