package walship

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

func TestSweepCoversEverythingWithinItsBudget(t *testing.T) {
	var all raftlog.Segments
	for i, size := range []int64{sweepBytes / 2, sweepBytes / 2, 3 * sweepBytes, sweepBytes} {
		all = append(all, raftlog.Segment{Span: raftlog.Span{First: uint64(10*i + 1), Last: uint64(10*i + 10)}, Size: size})
	}
	var w sweep
	var got []raftlog.Span
	for range 6 {
		span, ok := w.next(all)
		if got = append(got, span); ok {
			w.below = span.First
		}
	}
	want := []raftlog.Span{{First: 31, Last: 40}, {First: 21, Last: 30}, {}, {}, {First: 1, Last: 20}, {First: 31, Last: 40}}
	if !slices.Equal(got, want) {
		t.Errorf("the rounds read %v, want %v", got, want)
	}
}
