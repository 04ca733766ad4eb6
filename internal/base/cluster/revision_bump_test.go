package cluster_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestHiddenByBump(t *testing.T) {
	const bump = cluster.RevisionBump
	for _, c := range []struct {
		current, other int64
		want           bool
	}{
		{100, 101, false}, {101, 100, false}, {bump + 100, bump + 101, false}, {bump - 1, 100, false},
		{bump + 100, 101, true}, {bump + 100, 100, false}, {bump + 100, 99, false},
		{32000*bump + 100, 101, true}, {32000*bump + 100, 100, false}, {32005*bump + 100, 32000*bump + 101, true},
	} {
		if got := cluster.HiddenByBump(c.current, c.other); got != c.want {
			t.Errorf("HiddenByBump(%d, %d) = %v, want %v", c.current, c.other, got, c.want)
		}
	}
}
