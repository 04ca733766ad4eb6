package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// An empty cluster is recognized by its disks, before an API server has created kube-system.
func TestReplacedBeforeKubeSystemExists(t *testing.T) {
	empty := func(w *stories.World, names ...string) *stories.World {
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "uid", Backup: "b-proven"})
		for _, n := range names {
			w.Member(n).Hazards, w.Member(n).Disk.Value.Log.Value.FromBootstrap = cluster.Is(cluster.Hazards{}), true
		}
		return w
	}
	alone := empty(stories.Serving().Dead("m1").Gone("m2", "m3"), "m1")
	db := &alone.Member("m1").Disk.Value.DB.Value
	db.Members = db.Members[:1]
	for name, c := range map[string]struct {
		world *stories.World
		want  bool
	}{
		"a cluster of one":        {alone, true},
		"all members":             {empty(stories.Serving().Dead("m1", "m2", "m3"), "m1", "m2", "m3"), true},
		"one that is catching up": {empty(stories.Serving().Dead("m1", "m2", "m3"), "m1"), false},
	} {
		if d := diagnose.Diagnose(c.world.Facts); d.Replaced() != c.want || c.want && d.Level.Data == diagnose.D0 {
			t.Errorf("%s: replaced is %t, want %t; %s %s", name, d.Replaced(), c.want, d.Scenario, d.Level)
		}
	}
}
