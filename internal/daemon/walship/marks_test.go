package walship

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// A mark never gives an entry an earlier time or a higher revision than was observed.
func TestMarksAreConservative(t *testing.T) {
	at := func(index uint64, revision, second int64) raftlog.Mark {
		return raftlog.Mark{Index: index, Revision: revision, At: time.Unix(second, 0).UTC()}
	}
	var m marks
	for _, one := range []raftlog.Mark{at(10, 100, 1), at(20, 200, 2), at(20, 200, 3), at(99, 999, 4), at(30, 300, 5)} {
		m.add(one)
	}
	for span, want := range map[raftlog.Span][]raftlog.Mark{
		{First: 1, Last: 5}:   {at(5, 7, 1)},
		{First: 10, Last: 20}: {at(10, 100, 1), at(20, 200, 2)},
		{First: 11, Last: 25}: {at(20, 200, 2), at(25, 200, 5)},
		{First: 31, Last: 99}: {at(99, 300, 9)},
	} {
		if got := m.within(span, 7, time.Unix(9, 0)); !slices.Equal(got, want) {
			t.Errorf("%v has %v, want %v", span, got, want)
		}
	}
	m.release(25)
	later := time.Now().Add(time.Hour)
	if len(m.all) != 2 || m.waitingTime(29, later) < time.Hour || m.waitingTime(30, later) != 0 {
		t.Errorf("after the release: %v", m.all)
	}
}
