package walship

import (
	"context"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

const maxBlockBytes = 2 << 20

// errOtherHistory reports that the member's entry differs from the one shipped with the same index.
// The cluster was restored with its old ID, or its disks were reverted.
var errOtherHistory = i18n.Errorf("the member's WAL and the log on the target belong to different histories")

// cursor reads the member's WAL from where a block on a target ends.
type cursor struct {
	lane *lane
	log  *walstream.Follower
	// tail is the header of that block. It is zero if the target has no blocks.
	tail raftlog.Header
	// unsent holds the entries that were read from the WAL but are not on the target yet.
	unsent []raftlog.Entry
	// gapEndsAt is set when filling a gap. It is the time of the first entry after the gap.
	gapEndsAt time.Time
}

// cursorAfter returns a cursor that continues after the furthest of the segments.
func (l *lane) cursorAfter(ctx context.Context, v view, held raftlog.Segments) (*cursor, error) {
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

// read fills unsent if it is empty and the WAL has more entries.
func (c *cursor) read(applied walstream.Applied) error {
	for len(c.unsent) == 0 {
		entries, err := c.log.Read(applied, maxBlockBytes)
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

// skipsEntries reports whether entries are missing between the target's last entry and unsent.
func (c *cursor) skipsEntries() bool { return c.tail.Last > 0 && c.unsent[0].Index > c.tail.Last+1 }

func (c *cursor) send(ctx context.Context, t raftlog.Timeline) error {
	l, h := c.lane, raftlog.Header{Timeline: t, Prev: c.tail.Sum}
	if c.skipsEntries() {
		h.Prev = ""
		h.Gap = fmt.Sprintf("the WAL of member %s did not have them: etcd purged them before they were spooled, or the member received a snapshot instead", l.Member.Name)
	}
	var revision int64
	if c.tail.Last > 0 {
		revision = c.tail.End().Revision
	}
	h.Marks = l.marks.within(raftlog.Span{First: c.unsent[0].Index, Last: c.unsent[len(c.unsent)-1].Index}, revision, l.Now())
	for i, m := range h.Marks {
		if !c.gapEndsAt.IsZero() && m.At.After(c.gapEndsAt) { // this agent started later, so its own time is too late
			h.Marks[i].At = c.gapEndsAt
		}
	}
	h, err := l.Store.Put(ctx, l.target, h, c.unsent)
	if err == nil {
		c.tail, c.unsent = h, nil
	}
	return err
}
