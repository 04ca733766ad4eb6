package pitr

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// maxClockSkew is the tolerated difference between the agents' clocks. A larger step back makes a time
// ambiguous.
const maxClockSkew = 30 * time.Second

// point is a mark together with the range that contains it.
type point struct {
	raftlog.Mark
	inRange logRange
}

// markAt returns the last mark that is not after t. exact is true if the log continues past t. If a
// clock was set back so that t occurs more than once, that is an error.
func (l *Log) markAt(ctx context.Context, t time.Time) (p point, exact bool, err error) {
	var crossed []point
	for _, s := range slices.Backward(l.ranges()) {
		// Each target is read separately, because one that caught up late may have later timestamps.
		var best []raftlog.Mark
		for _, target := range l.store.Targets {
			marks, err := s.marksAround(ctx, target.Name(), t)
			if err != nil {
				return p, false, err
			}
			if len(marks) == 0 {
				continue
			}
			// Prefer the target that shows more crossings of t, and among unambiguous ones the later entry.
			if found := crossings(marks, t); len(found) > len(best) || len(found) == 1 && len(best) == 1 && found[0].Index > best[0].Index {
				best = found
			}
			if end := marks[len(marks)-1]; !end.At.After(t) && end.At.After(p.At) {
				p = point{end, s}
			}
		}
		for _, m := range best {
			crossed = append(crossed, point{m, s})
		}
	}
	switch len(crossed) {
	case 0:
		return p, false, nil
	case 1:
		return crossed[0], true, nil
	}
	var revisions []int64 // to offer instead of the ambiguous time
	for _, one := range crossed {
		if one.Revision == 0 {
			if headers, err := one.inRange.Headers(ctx, one.Index); err == nil {
				one.Revision = headers[0].End().Revision
			}
		}
		revisions = append(revisions, one.Revision)
	}
	return p, false, i18n.Errorf("%s occurs %d {time|times} in the log, because a clock was set back: specify one of the revisions %v instead", formatTime(t), len(crossed), revisions)
}

// crossings returns each mark after which the clock went past t.
func crossings(marks []raftlog.Mark, t time.Time) (found []raftlog.Mark) {
	armed := true // false after a crossing, until the clock steps back by more than skew
	for i, m := range marks[:len(marks)-1] {
		next := marks[i+1].At
		if armed && !m.At.After(t) && next.After(t) {
			found, armed = append(found, m), false
		}
		armed = armed || m.At.Sub(next) > maxClockSkew
	}
	return found
}

// marksAround returns the marks on a target, sorted by index. It reads all marks of the segments that
// contain t. For the other segments it returns only the last mark, which is in the segment's name.
func (s logRange) marksAround(ctx context.Context, target string, t time.Time) (marks []raftlog.Mark, err error) {
	for _, one := range s.segments().Where(func(one raftlog.Segment) bool { return one.Target.Name() == target }) {
		if t.Before(one.Earliest) || !t.Before(one.Latest) {
			marks = append(marks, raftlog.Mark{Index: one.Last, At: one.Latest})
			continue
		}
		headers, err := s.HeadersOf(ctx, one)
		if err != nil {
			return nil, err
		}
		for _, h := range headers {
			marks = append(marks, h.Marks...)
		}
	}
	marks = slices.DeleteFunc(marks, func(m raftlog.Mark) bool { return m.Index < s.First })
	slices.SortFunc(marks, func(a, b raftlog.Mark) int { return cmp.Or(cmp.Compare(a.Index, b.Index), a.At.Compare(b.At)) })
	return slices.CompactFunc(marks, func(a, b raftlog.Mark) bool { return a.Index == b.Index }), nil
}
