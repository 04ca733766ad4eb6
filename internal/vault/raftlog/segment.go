package raftlog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// Level says how far a segment was merged. Lists give low levels first, so that one
// which is made during a merge misses nothing.
type Level int

// The levels.
const (
	Shipped Level = iota // as it came, of a second or so
	Minute
	Final // of up to an hour; it is not merged again
)

// Span is a row of entries, both ends included.
type Span struct{ First, Last uint64 }

// Has tells whether an entry lies in the span.
func (s Span) Has(index uint64) bool { return s.First <= index && index <= s.Last }

// Segment is an object of the log, as its name describes it.
type Segment struct {
	Target   target.Target
	Key      string
	Size     int64
	Timeline Timeline
	Level    Level
	Span
	// Earliest and Latest bound the times of its marks.
	Earliest, Latest time.Time
	// Damaged is set if Span is only an intact part of a damaged object.
	Damaged bool
}

// name makes a key that no object has had.
func (s Segment) name(folder string) string {
	return fmt.Sprintf("%s%s/%d/%012d-%012d.%d-%d.%s", folder, s.Timeline, s.Level, s.First, s.Last, s.Earliest.UnixMilli(), s.Latest.UnixMilli(), random())
}

func parseName(t target.Target, folder string, o target.Object) (Segment, bool) {
	timeline, rest, _ := strings.Cut(strings.TrimPrefix(o.Key, folder), "/")
	s := Segment{Target: t, Key: o.Key, Size: o.Size, Timeline: Timeline(timeline)}
	var earliest, latest int64
	_, err := fmt.Sscanf(rest, "%d/%d-%d.%d-%d.", &s.Level, &s.First, &s.Last, &earliest, &latest)
	s.Earliest, s.Latest = time.UnixMilli(earliest).UTC(), time.UnixMilli(latest).UTC()
	return s, err == nil && s.Timeline.Number() > 0 && s.First > 0 && s.First <= s.Last
}

// widen makes a segment's times include another.
func (s *Segment) widen(at time.Time) {
	if s.Earliest.IsZero() || at.Before(s.Earliest) {
		s.Earliest = at
	}
	if at.After(s.Latest) {
		s.Latest = at
	}
}

// Segments are in the order of their timelines and first entries.
type Segments []Segment

func (all Segments) sort() {
	slices.SortStableFunc(all, func(a, b Segment) int {
		return cmp.Or(cmp.Compare(a.Timeline, b.Timeline), cmp.Compare(a.First, b.First))
	})
}

// Where gives those that fit.
func (all Segments) Where(fits func(Segment) bool) (some Segments) {
	for _, s := range all {
		if fits(s) {
			some = append(some, s)
		}
	}
	return some
}

// Of gives those of one timeline.
func (all Segments) Of(t Timeline) Segments {
	return all.Where(func(s Segment) bool { return s.Timeline == t })
}

// Timelines lists their timelines, the newest first.
func (all Segments) Timelines() (list []Timeline) {
	for _, s := range slices.Backward(all) {
		list = append(list, s.Timeline)
	}
	return slices.Compact(list)
}

// Spans gives what the segments of one timeline hold; between two spans lies a gap.
func (all Segments) Spans() (spans []Span) {
	for _, s := range all {
		if n := len(spans) - 1; n >= 0 && s.First <= spans[n].Last+1 {
			spans[n].Last = max(spans[n].Last, s.Last)
		} else {
			spans = append(spans, s.Span)
		}
	}
	return spans
}

// Furthest gives the one that ends last; the zero Segment if there is none.
func (all Segments) Furthest() (furthest Segment) {
	for _, s := range all {
		if s.Last > furthest.Last {
			furthest = s
		}
	}
	return furthest
}
