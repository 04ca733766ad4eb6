package wal

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestEntryRun compares an entryRun with a plain slice of entries, including truncation.
func TestEntryRun(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 7))
	r := entryRun{base: 41}
	var want []Ref
	term, segment := uint64(1), uint32(0)
	for range 60_000 {
		switch random.IntN(20_000) {
		case 0:
			n := random.IntN(len(want) + 1)
			want = want[:n]
			r.truncateAfter(41 + uint64(n))
			term++
		case 1:
			segment++
		}
		e := Ref{Index: 42 + uint64(len(want)), Term: term, Segment: segment, Offset: random.Uint32(), Size: random.Uint32N(maxEntrySize),
			Writes: random.IntN(2) == 0, Revokes: random.IntN(9) == 0}
		want = append(want, e)
		r.add(e)
	}
	if r.count() != len(want) || term < 2 || segment < 2 {
		t.Fatalf("%d entries, want %d", r.count(), len(want))
	}
	for _, e := range want {
		if got := r.at(e.Index); got != e {
			t.Fatalf("%+v, want %+v", got, e)
		}
	}
}

func TestGapErrorNamesMissingEntries(t *testing.T) {
	l := &Log{runs: []entryRun{{base: 10}}}
	if err := l.GapError(7); err == nil || !strings.Contains(err.Error(), "entries 8 to 10 ") {
		t.Errorf("applied index 7: got %v, want entries 8 to 10 reported missing", err)
	}
	if err := l.GapError(10); err != nil {
		t.Errorf("applied index 10: got %v, want no error", err)
	}
}
