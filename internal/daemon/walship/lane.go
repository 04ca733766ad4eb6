package walship

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// lane ships to one target. Each lane has its own position, so a slow target does not delay the
// others.
type lane struct {
	*Shipper
	target target.Target
	wake   chan struct{}

	lock  sync.Mutex
	known progress
}

// progress is what a target is known to hold of a timeline.
type progress struct {
	timeline raftlog.Timeline
	// first and last bound the entries after the last gap. verified is the last entry known from a
	// segment's contents, rather than from its name.
	first, last, verified uint64
	// settled is the entry up to which this agent's WAL has nothing to add.
	settled uint64
	gap     *raftlog.Gap
	// listedAt is when the target was last listed, and acceptedAt when it last accepted a block.
	listedAt, acceptedAt time.Time
	// lastListed is the last entry that any list has shown. othersShippedAt is when a list last
	// showed new entries that only another agent can have shipped.
	lastListed      uint64
	othersShippedAt time.Time
	// baseIndex is the entry that a backup is known to hold.
	baseIndex uint64
	// baseMissing is set if the backup that the log needs has vanished, was cut off by damage,
	// or repeatedly could not be made.
	baseMissing bool
	// unreadable is the newest fault that shipping again does not repair.
	unreadable raftlog.Fault
	// truncated is set if the target has lost its newest entries.
	truncated bool
	// laterTimeline is a later timeline on the target, left by a recovery that was rolled back.
	laterTimeline raftlog.Timeline
	err           error
}

func (l *lane) progress(t raftlog.Timeline) progress {
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.known.timeline != t {
		return progress{}
	}
	return l.known
}

// update changes the progress of a timeline, unless it is no longer the current one.
func (l *lane) update(t raftlog.Timeline, change func(*progress)) {
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.currentView().Timeline != t {
		return
	}
	if l.known.timeline != t {
		l.known = progress{timeline: t}
	}
	change(&l.known)
}

// ship sends new entries after each poll of the member, while this agent holds the lease.
func (l *lane) ship(ctx context.Context) {
	var c *cursor
	var current session
	var sentAt time.Time
	var errs errorLog
	for {
		select {
		case <-l.wake:
		case <-ctx.Done():
			c.close()
			return
		}
		v := l.currentView()
		var truncated bool
		l.update(v.Timeline, func(p *progress) { truncated, p.truncated = p.truncated, false })
		if v.session != current || truncated {
			c.close()
			c, current, sentAt = nil, v.session, time.Time{}
		}
		tooSoon := l.Every > time.Second && time.Since(sentAt) < l.Every-time.Second/2 // the member is polled every second
		if !v.ships() || tooSoon {
			continue
		}
		var err error
		sentAt = time.Now()
		if c, err = l.catchUp(ctx, v, c); ctx.Err() == nil {
			l.update(v.Timeline, func(p *progress) { p.err = err })
			errs.note(l.Shipper, i18n.Textf("shipping to target %s", l.target.Name()), err)
		}
	}
}

// catchUp sends all entries that the member has applied, and returns the cursor to continue with.
func (l *lane) catchUp(ctx context.Context, v view, c *cursor) (_ *cursor, err error) {
	if c == nil {
		if c, err = l.resume(ctx, v); err != nil {
			return nil, err
		}
	}
	for l.currentView().session == v.session {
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
		l.update(v.Timeline, func(p *progress) {
			if c.tail.Gap != "" {
				p.gap = &raftlog.Gap{From: before + 1, To: c.tail.First - 1, Why: c.tail.Gap}
			}
			if c.tail.Prev == "" { // the block starts the log, or follows a gap
				p.first = c.tail.First
			}
			p.last, p.verified, p.acceptedAt = c.tail.Last, c.tail.Last, time.Now()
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
			l.update(v.Timeline, func(p *progress) { p.laterTimeline = timelines[0] })
		}
		if c, err = l.cursorAfter(ctx, v, all.Of(v.Timeline)); !errors.Is(err, raftlog.ErrBad) {
			break
		}
		l.Log.Warn("log: %v", err)
	}
	if err == nil {
		l.update(v.Timeline, func(p *progress) { p.last, p.verified = c.tail.Last, c.tail.Last })
	}
	return c, err
}
