package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Nodes fail together if at least three, and at least half of all, are not ready.
func TestNodesAreDownTogether(t *testing.T) {
	for _, c := range []struct {
		down, all int
		together  bool
	}{{2, 2, false}, {3, 3, true}, {3, 6, true}, {3, 7, false}, {50, 100, true}, {49, 100, false}} {
		w := stories.HealthyControlPlane()
		w.EachObjects(func(o *cluster.APIObjects) {
			like := o.Nodes.Value[0]
			o.Nodes.Value = nil
			for i := range c.all {
				like.Ready = i >= c.down
				o.Nodes.Value = append(o.Nodes.Value, like)
			}
		})
		if _, got := find(diagnose.Diagnose(w.Facts), rules.NodesDown); got != c.together {
			t.Errorf("%d of %d nodes are not ready: together = %t, want %t", c.down, c.all, got, c.together)
		}
	}
}

// Wiping is forbidden while the files may hold missing data, but not if nothing is left or wrong.
func TestFilesAreNotWiped(t *testing.T) {
	all := []string{"m1", "m2", "m3"}
	for name, c := range map[string]struct {
		world  *stories.World
		warned bool
	}{
		"healthy":              {stories.Serving(), false},
		"a quorum is gone":     {stories.Serving().Gone("m2", "m3").Dead("m1"), true},
		"only a snapshot":      {stories.Serving().Gone(all...).Snapshot(80), false},
		"nothing at all":       {stories.Serving().Gone(all...), false},
		"all are only stopped": {stories.Serving().Dead(all...), true},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		if forbids(d, diagnose.ActWipe) != c.warned || forbids(d, diagnose.ActForceNew) != c.warned {
			t.Errorf("%s: got %s %s with forbidden %+v, want a warning = %t", name, d.Scenario, d.Level.Data, d.Forbidden, c.warned)
		}
	}
}
