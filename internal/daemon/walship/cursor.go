package walship

import (
	"context"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// blockBytes is about how much of the log goes into one block at most.
const blockBytes = 2 << 20

// errOtherHistory says that the member's entry is not the one that was shipped under its
// index: the cluster was restored with its old ID, or its disks were put back in time.
var errOtherHistory = i18n.Errorf("the member's log is of another history than the target's")

// cursor carries the member's log on from where a block on a target ends.
type cursor struct {
	lane *lane
	log  *datadir.Follower
	// tail is the header of that block; zero where the target holds nothing.
	tail raftlog.Header
	// unsent were read from the log, and are not on the target yet.
	unsent []raftlog.Entry
	// latest, where a gap is filled, is the time of what follows it.
	latest time.Time
}

// behind makes a cursor that goes on behind the furthest of some segments.
func (l *lane) behind(ctx context.Context, v view, held raftlog.Segments) (*cursor, error) {
	if len(held) == 0 {
		return &cursor{lane: l, log: l.follow(v, v.Start)}, nil
	}
	headers, err := l.Store.Headers(ctx, held.Furthest())
	if err != nil {
		return nil, err
	}
	tail := headers[len(headers)-1]
	return &cursor{lane: l, log: l.follow(v, tail.Last), tail: tail}, nil
}

func (c *cursor) close() {
	if c != nil {
		c.log.Close()
	}
}

// read fills unsent, if it is empty and the log has more.
func (c *cursor) read(applied datadir.Applied) error {
	for len(c.unsent) == 0 {
		entries, err := c.log.Read(applied, blockBytes)
		if err != nil || len(entries) == 0 {
			return err
		}
		for _, e := range entries {
			if e.Index > c.tail.Last {
				c.unsent = append(c.unsent, raftlog.Entry(e))
			} else if raftlog.Entry(e).Sum() != c.tail.Sum {
				return errOtherHistory
			}
		}
	}
	return nil
}

// jumps tells that the log lacks entries before those that are unsent.
func (c *cursor) jumps() bool { return c.tail.Last > 0 && c.unsent[0].Index > c.tail.Last+1 }

// send puts what is unsent on the target.
func (c *cursor) send(ctx context.Context, t raftlog.Timeline) error {
	l, h := c.lane, raftlog.Header{Timeline: t, Prev: c.tail.Sum}
	if c.jumps() {
		h.Prev = ""
		h.Gap = fmt.Sprintf("the log of member %s lacked them: etcd had purged them and the spool had not kept them, or the member got a snapshot in their place", l.Member.Name)
	}
	var revision int64
	if c.tail.Last > 0 {
		revision = c.tail.End().Revision
	}
	h.Marks = l.marks.within(raftlog.Span{First: c.unsent[0].Index, Last: c.unsent[len(c.unsent)-1].Index}, revision, l.Now())
	for i, m := range h.Marks {
		if !c.latest.IsZero() && m.At.After(c.latest) { // this agent began later, and knows no better
			h.Marks[i].At = c.latest
		}
	}
	h, err := l.Store.Put(ctx, l.target, h, c.unsent)
	if err == nil {
		c.tail, c.unsent = h, nil
	}
	return err
}
