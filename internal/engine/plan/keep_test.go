package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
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
		if cleanup, err := plan.Cleanup(p, choices()); err != nil || cleanup.Loss.None() != (saved == nil) {
			t.Errorf("%s: got the loss %+v, %v; want one if the cleanup deletes saved data", name, cleanup.Loss, err)
		}
		if !slices.Equal(saved, c.saved) {
			t.Errorf("%s: saves the data of %v, want %v", name, saved, c.saved)
		}
	}
}

func TestTaskSavesDataBeforeItStartsAMember(t *testing.T) {
	restart := plan.OneAfterAnother("hm3", action.StopMember{Member: "m3"}, action.StartMember{Member: "m3"})
	unread := stories.Serving().Dead("m3")
	unread.Member("m3").Disk = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.DataDir]("timed out"))
	hung := stories.Serving().Dead("m3")
	hung.Member("m3").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7, Since: hung.Facts.At.Add(-time.Hour)})
	// A db at revision 1 has no key, but its WAL may have writes.
	emptyDB := func(writes bool) *stories.World {
		w := stories.Serving().Dead("m3")
		disk := &w.Member("m3").Disk.Value
		if disk.DB.Value.Revision, disk.Log.Value.Writes = 1, 0; writes {
			disk.Log.Value.Writes = 1
		}
		return w
	}
	withoutWAL, unreadWAL := stories.Serving().Dead("m3"), stories.Serving().Dead("m3")
	unreadWAL.Member("m3").Disk.Value.Log = cluster.Unknown[cluster.Log]("permission denied")
	withoutWAL.Member("m3").Disk.Value.Damage = []cluster.Damage{{Kind: cluster.DamageWALMissing}}
	withoutWAL.Member("m3").Disk.Value.Log = cluster.Unknown[cluster.Log]("the WAL directory does not exist")
	for name, c := range map[string]struct {
		world  *stories.World
		steps  []plan.Step
		forked bool
		// saveAfter is nil if nothing is saved.
		saveAfter []plan.StepID
	}{
		"the same log":          {stories.Serving().Dead("m3"), restart, false, nil},
		"another log":           {stories.Serving().Dead("m3"), restart, true, []plan.StepID{"stop-member@hm3"}},
		"a start alone":         {stories.Serving().Dead("m3"), plan.OneAfterAnother("hm3", action.StartMember{Member: "m3"}), true, []plan.StepID{}},
		"no start":              {stories.Serving().Dead("m3"), restart[:1], true, nil},
		"another's start":       {stories.Serving().Dead("m3"), plan.OneAfterAnother("hm2", action.StartMember{Member: "m2"}), true, nil},
		"files that are unread": {unread, restart, false, []plan.StepID{"stop-member@hm3"}},
		"a db without a WAL":    {withoutWAL, restart, false, []plan.StepID{"stop-member@hm3"}},
		"an unreadable WAL":     {unreadWAL, restart, false, []plan.StepID{"stop-member@hm3"}},
		"a hung member":         {hung, restart, true, []plan.StepID{"stop-member@hm3"}},
		"no data":               {emptyDB(false), restart, true, nil},
		"data only in the WAL":  {emptyDB(true), restart, true, []plan.StepID{"stop-member@hm3"}},
		"a member that runs":    {stories.Serving(), restart, true, nil},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		if c.forked {
			c.world.Member("m3").Disk.Value.Log.Value.Samples[0].Sum++
		}
		before, err := plan.Compose(plan.TaskCertificates, c.world.Facts.Config, "case", c.steps)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		p, err := before.KeepingData(c.world.Facts, d)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		save, saves := p.Step("salvage@m3")
		start, _ := p.Step("start-member@hm3")
		switch {
		case c.saveAfter == nil && p.ID != before.ID:
			t.Errorf("%s: got %+v, want the plan unchanged", name, p.Steps)
		case c.saveAfter == nil:
		case !saves || save.Optional || !slices.Equal(save.Needs, c.saveAfter) || !slices.Equal(start.Needs, []plan.StepID{save.ID}) || len(p.Warnings) != 1:
			t.Errorf("%s: got %+v with warnings %v, want the start to wait for a copy of the db", name, p.Steps, p.Warnings)
		case (save.Action.(action.Salvage).WALDir == "") != (c.world == withoutWAL):
			t.Errorf("%s: got %+v, want the WAL replayed unless it is missing", name, save.Action)
		}
		if err := before.VerifyID(); err != nil {
			t.Errorf("%s: the original plan was changed: %v", name, err)
		}
	}
}
