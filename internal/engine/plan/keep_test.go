package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// The diagnosis is always that of members with one log, as if it had overlooked the difference.
func TestDataIsSavedBeforeAStartThatCouldOverwriteIt(t *testing.T) {
	oneStopped := func() *stories.World { return stories.Serving().Dead("m3") }
	allStopped := func() *stories.World { return stories.Serving().Dead("m1", "m2", "m3") }
	hung := func() *stories.World {
		w := oneStopped()
		w.Member("m3").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7, Since: w.Facts.At.Add(-time.Hour)})
		return w
	}
	for name, c := range map[string]struct {
		world  func() *stories.World
		forked []string
		saved  []string
	}{
		"one member with the same log":    {oneStopped, nil, nil},
		"one member with another log":     {oneStopped, []string{"m3"}, []string{"m3"}},
		"a hung member with another log":  {hung, []string{"m3"}, []string{"m3"}},
		"a cluster with one log":          {allStopped, nil, nil},
		"a cluster with one other log":    {allStopped, []string{"m2"}, []string{"m2"}},
		"a cluster with three other logs": {allStopped, []string{"m1", "m2"}, []string{"m1", "m2", "m3"}},
	} {
		w := c.world()
		for i, member := range c.forked {
			w.Member(member).Disk.Value.Log.Value.Samples[0].Sum += uint32(1 + i)
		}
		p, err := plan.Build(w.Facts, diagnose.Diagnose(c.world().Facts), choices())
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var saved []string
		for _, member := range []string{"m1", "m2", "m3"} {
			save, found := p.Step(plan.StepID("salvage@" + member))
			if !found {
				continue
			}
			saved = append(saved, member)
			start, _ := p.Step(plan.StepID("start-member@" + member))
			if save.Optional || save.Action.(action.Salvage).DB != "/d/"+member+"/member/snap/db" || !slices.Contains(start.Needs, save.ID) {
				t.Errorf("%s: got %+v and %+v, want the start to wait for a copy of the db", name, save, start)
			}
			if name == "a cluster with one other log" && !slices.Contains(save.Needs, "start-member@m3") {
				t.Errorf("%s: got %+v, want the others to start first", name, save)
			}
		}
		if !slices.Equal(saved, c.saved) {
			t.Errorf("%s: saves the data of %v, want %v", name, saved, c.saved)
		}
	}
}
