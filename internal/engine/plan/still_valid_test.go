package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestStillValid(t *testing.T) {
	serving := func() *stories.World { return stories.Serving().Snapshot(40) }
	survivor := func() *stories.World {
		w := serving().Gone("m2", "m3").NoQuorum("m1")
		w.Member("m1").Disk.Value.Log.Value.RevisionsBeyondDB = 10 // up to the revision that it serves
		w.Member("m1").Disk.Value.Log.Value.Exact = true
		return w
	}
	witnessed := survivor().Witness(200)
	older := survivor().Dead("m1")
	older.Member("m1").Disk.Value.Log.Value.RevisionsBeyondDB = 9
	hostRemoved := survivor().Dead("m1")
	hostRemoved.Facts.Config.Hosts = hostRemoved.Facts.Config.Hosts[:2]
	forked := serving().Dead("m2")
	forked.Facts.AskedLast, forked.Member("m2").Disk.Value.Log.Value.Commit = true, 500
	const snapshot = "snapshot:hm1:/b/s.db"
	for name, c := range map[string]struct {
		before, now *stories.World
		restore     string
		holds       bool
	}{
		"nothing changed":                   {survivor(), survivor(), "", true},
		"the survivor has crashed":          {survivor(), survivor().Dead("m1"), "", true},
		"the survivor's disk is gone":       {survivor(), survivor().Gone("m1"), "", false},
		"the survivor has less data":        {survivor(), older, "", false},
		"a host has left salvor.yaml":       {survivor(), hostRemoved, "", false},
		"more is known to be lost":          {survivor(), witnessed.Dead("m1"), "", false},
		"a host cannot be reached":          {survivor(), survivor().Unreached("m3"), "", false},
		"the quorum is back":                {survivor(), serving(), "", false},
		"a disk with newer data is back":    {serving().Gone("m1", "m2", "m3"), survivor(), "", false},
		"a replacement, and another stops":  {serving().Gone("m3"), serving().Gone("m3").Dead("m2"), "", false},
		"a move, and its member is cut off": {moved(serving(), "m2"), moved(serving().NoQuorum("m2"), "m2"), "", true},
		"a move, and a disk is gone":        {moved(serving(), "m2"), moved(serving().Gone("m3"), "m2"), "", false},
		"a restore, and a member stops":     {serving(), serving().Dead("m2"), snapshot, true},
		"a restore, and a fork is found":    {serving(), forked, snapshot, false},
		"a restore, and the quorum is back": {survivor(), serving(), snapshot, false},
		"a restore, and a disk is back":     {serving().Gone("m1", "m2", "m3"), survivor().Dead("m1"), snapshot, false},
		"a restore of a deleted snapshot":   {serving(), stories.Serving().Dead("m2"), snapshot, false},
	} {
		t.Run(name, func(t *testing.T) {
			chosen := choices()
			chosen.Source, chosen.Rewind = c.restore, c.restore != ""
			p, err := plan.Build(c.before.Facts, diagnose.Diagnose(c.before.Facts), chosen)
			if err != nil {
				t.Fatal(err)
			}
			if got := p.StillValid(c.before.Facts, c.now.Facts, diagnose.Diagnose(c.now.Facts)); got != c.holds {
				t.Errorf("StillValid = %v, want %v", got, c.holds)
			}
		})
	}
}
