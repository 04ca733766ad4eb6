package deletions

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube"
)

// Mark is a revision whose time is known, because what it wrote says so.
type Mark struct {
	Revision int64     `json:"revision"`
	At       time.Time `json:"at"`
}

// Clock tells times of revisions, of which etcd stores none. Its marks are in the order
// of their revisions.
type Clock struct {
	Marks []Mark `json:"marks"`
}

// Span is between which times something happened; either may be zero, where nothing
// tells.
type Span struct {
	After  time.Time `json:"after,omitzero"`
	Before time.Time `json:"before,omitzero"`
}

// Middle is the estimate that a span gives.
func (s Span) Middle() time.Time {
	switch {
	case s.After.IsZero():
		return s.Before
	case s.Before.IsZero():
		return s.After
	}
	return s.After.Add(s.Before.Sub(s.After) / 2)
}

// When brackets the time of a revision.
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

// Revision gives the newest revision that was surely there at a time; 0 where the marks
// do not reach back to that.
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
	return Clock{rising(marks)}
}

// enoughMarks is the number of lease renewals above which events are ignored.
const enoughMarks = 20

// mark records the time of a write, if its value contains one.
func (p *Page) mark(x etcd.Change) {
	add := func(marks *[]Mark, at time.Time) {
		if !at.IsZero() {
			*marks = append(*marks, Mark{x.Revision, at.UTC()})
		}
	}
	switch {
	case strings.HasPrefix(x.Key, kube.Root+"leases/kube-system/"):
		add(&p.Leases, renewed(x))
	case strings.HasPrefix(x.Key, kube.Root+"events/") && len(p.Leases) <= enoughMarks:
		add(&p.Events, made(x))
	}
}

func renewed(x etcd.Change) time.Time {
	l, err := kube.ReadLease(x.Value)
	if err != nil {
		return time.Time{}
	}
	return l.Renewed
}

// made is when an object was made, of the write that made it.
func made(x etcd.Change) time.Time {
	o, err := kube.Decode(x.Key, x.Value)
	if err != nil || x.Created != x.Modified {
		return time.Time{}
	}
	return o.Created
}

// rising orders marks by revision and leaves out those that would make time go back:
// several machines wrote them, each by its own clock.
func rising(marks []Mark) []Mark {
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
