package deletions

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Mark is a revision whose time is known from a timestamp in the value that it wrote.
type Mark struct {
	Revision int64     `json:"revision"`
	At       time.Time `json:"at"`
}

// Clock estimates the times of revisions, which etcd does not store. Its marks are sorted by
// revision.
type Clock struct {
	Marks []Mark `json:"marks"`
}

// Span is the time range in which something happened. Either bound is zero if it is unknown.
type Span struct {
	After  time.Time `json:"after,omitzero"`
	Before time.Time `json:"before,omitzero"`
}

// Middle returns the midpoint of the span, or its only known bound.
func (s Span) Middle() time.Time {
	switch {
	case s.After.IsZero():
		return s.Before
	case s.Before.IsZero():
		return s.After
	}
	return s.After.Add(s.Before.Sub(s.After) / 2)
}

// When returns the time range in which a revision was written.
func (c Clock) When(revision int64) Span {
	i, exact := slices.BinarySearchFunc(c.Marks, revision, func(m Mark, r int64) int { return int(m.Revision - r) })
	if exact {
		return Span{c.Marks[i].At, c.Marks[i].At}
	}
	var s Span
	if i > 0 {
		s.After = c.Marks[i-1].At
	}
	if i < len(c.Marks) {
		s.Before = c.Marks[i].At
	}
	return s
}

// Revision returns the newest revision known to exist at a time, or 0 if the marks do not go back
// that far.
func (c Clock) Revision(at time.Time) int64 {
	var r int64
	for _, m := range c.Marks {
		if m.At.After(at) {
			break
		}
		r = m.Revision
	}
	return r
}

// NewClock returns the clock of consecutive pages of a history. It relies on the leases in
// kube-system, which a running control plane renews every few seconds. If there are few, it
// also uses events, whose times are whole seconds.
func NewClock(pages []Page) Clock {
	var marks, events []Mark
	for _, p := range pages {
		marks, events = append(marks, p.Leases...), append(events, p.Events...)
	}
	if len(marks) <= enoughMarks {
		marks = append(marks, events...)
	}
	if n := len(pages); n > 0 {
		marks = append(marks, Mark{pages[n-1].Revision, pages[n-1].At})
	}
	return Clock{monotonic(marks)}
}

// enoughMarks is the number of lease renewals above which events are ignored.
const enoughMarks = 20

// recordWriteTime records the time of a write, if its value contains one.
func (p *Page) recordWriteTime(x etcd.Change) {
	at, isLease := WriteTime(x.Key, x.Value, x.Created == x.Modified)
	switch {
	case at.IsZero():
	case isLease:
		p.Leases = append(p.Leases, Mark{x.Revision, at})
	case len(p.Leases) <= enoughMarks:
		p.Events = append(p.Events, Mark{x.Revision, at})
	}
}

// WriteTime returns the time of a write that renews a lease in kube-system or creates an event. It is zero for any
// other write, and for an unreadable value.
func WriteTime(key string, value []byte, creates bool) (at time.Time, isLease bool) {
	switch {
	case strings.HasPrefix(key, kube.Root+"leases/kube-system/"):
		lease, _ := typed.ReadLease(value)
		return lease.Renewed, true
	case creates && strings.HasPrefix(key, kube.Root+"events/"):
		event, _ := kube.Decode(key, value)
		return event.Created, false
	}
	return time.Time{}, false
}

// monotonic sorts marks by revision and drops those whose time goes backwards. That happens because
// they were written by several hosts, each with its own clock.
func monotonic(marks []Mark) []Mark {
	slices.SortStableFunc(marks, func(a, b Mark) int { return int(a.Revision - b.Revision) })
	out := []Mark{}
	for _, m := range marks {
		if n := len(out); n > 0 && (m.Revision == out[n-1].Revision || m.At.Before(out[n-1].At)) {
			continue
		}
		out = append(out, m)
	}
	return out
}
