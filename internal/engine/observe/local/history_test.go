package local

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestWorthComparing(t *testing.T) {
	log := cluster.Log{FirstIndex: 10, LastIndex: 90, Terms: []cluster.TermStart{{Term: 2, From: 10}, {Term: 3, From: 50}}}
	for name, c := range map[string]struct {
		index, term, restored uint64
		hasDB, want           bool
	}{
		"further than the WAL":                {91, 3, 0, true, true},
		"in a term that begins in the WAL":    {60, 3, 0, true, true},
		"the same, in a restored WAL":         {60, 3, 3, true, false},
		"in another term than the WAL has":    {60, 4, 0, true, false},
		"in a term that began before":         {20, 2, 0, true, false},
		"the same, beside a damaged db":       {20, 2, 0, false, true},
		"before the WAL, beside a damaged db": {9, 2, 0, false, false},
	} {
		log.Restored = c.restored
		disk := cluster.DataDir{Log: cluster.Is(log), DB: cluster.Known[cluster.DB]{OK: c.hasDB}}
		if got := worthComparing(cluster.DB{ConsistentIndex: c.index, Term: c.term}, disk); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAFailedComparisonIsReported(t *testing.T) {
	w := stories.Serving().Dead("m1").Gone("m2", "m3").Snapshot(500)
	files := w.Facts.Hosts[0].Snapshots
	files[0].DB.Value.ConsistentIndex = 600
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	compareHistories(expired, cluster.Member{DataDir: t.TempDir()}, w.Member("m1").Disk.Value, files)
	if got := fmt.Sprint(diagnose.Diagnose(w.Facts).Unknown); !strings.Contains(got, "/b/s.db on hm1 could not be compared with the WAL") {
		t.Errorf("the unknown facts are %s, want the snapshot", got)
	}
}
