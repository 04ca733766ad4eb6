package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

const builtID, foreignID = cluster.ID(0xb1), cluster.ID(0xf0)

// progressOf returns the progress of an interrupted case that has done the given steps.
func progressOf(steps ...plan.StepID) plan.Progress {
	done := plan.Progress{Resumed: true, Built: builtID, BuiltRevision: plan.DefaultBump + 90, Begun: map[plan.StepID]bool{}, Done: map[plan.StepID]bool{}}
	for _, s := range steps {
		done.Begun[s], done.Done[s] = true, true
	}
	return done
}

// grown adds entries to the WALs of members. writes of them change keys.
func grown(w *stories.World, writes int64, members ...string) *stories.World {
	for _, m := range members {
		log := &w.Member(m).Disk.Value.Log.Value
		log.LastIndex, log.Writes = log.LastIndex+40, log.Writes+writes
	}
	return w
}

// ofCluster makes members hold the data of a cluster that has reached a revision.
func ofCluster(w *stories.World, id cluster.ID, revision int64, members ...string) *stories.World {
	for _, m := range members {
		f := w.Member(m)
		f.Disk.Value.ClusterID, f.Disk.Value.DB.Value.Revision = cluster.Is(id), revision
		if f.Live.OK {
			f.Live.Value.ClusterID, f.Live.Value.Revision = id, revision
		}
	}
	return w
}

func survivor() *stories.World { return stories.Serving().Dead("m1").Gone("m2", "m3") }
func stopped() *stories.World  { return stories.Serving().Dead("m1", "m2", "m3") }
func allLost() *stories.World  { return stories.Serving().Gone("m1", "m2", "m3").Snapshot(50) }
func oneLost() *stories.World  { return stories.Serving().Gone("m3") }
func damaged() *stories.World  { return stories.Serving().Dead("m3").Damaged("m3", cluster.DamageWAL) }
func rewound() *stories.World  { return stories.Serving().Snapshot(50) }

func planFor(t *testing.T, w *stories.World) plan.Plan {
	t.Helper()
	c, d := choices(), diagnose.Diagnose(w.Facts)
	if d.Scenario == diagnose.Healthy {
		c.Source, c.Rewind = "snapshot:hm1:/b/s.db", true
	}
	p, err := plan.Build(w.Facts, d, c)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestChangedData(t *testing.T) {
	stoppedAt := func(offset time.Duration) plan.Progress {
		done, at := progressOf(), stopped().Member("m1").Disk.Value.Modified.Add(offset)
		done.Stopped = map[string]time.Time{"m1": at, "m2": at, "m3": at}
		return done
	}
	unreadable, applied, purged, newSnapshot := survivor(), survivor(), grown(survivor(), 0, "m1"), stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
	unreadable.Member("m1").Disk = cluster.Unknown[cluster.DataDir]("permission denied")
	applied.Member("m1").Disk.Value.DB.Value.Revision++
	purged.Member("m1").Disk.Value.Log.Value.FirstIndex++
	newSnapshot.Facts.Hosts[0].Snapshots[0].Modified = newSnapshot.Facts.At.Add(time.Hour)
	rejoined := stories.Serving()
	rejoined.Member("m3").Live.Value.MemberID++
	gone := stories.Serving().NoQuorum("m1").Unreached("m2", "m3").GivenUp("m2", "m3")
	deleted, triedToJoin := survivor(), survivor()
	deleted.Member("m2").Process.Value.DBDeleted = true
	triedToJoin.Member("m2").Disk.Value = cluster.DataDir{State: cluster.DirData, DB: cluster.Is(cluster.DB{Revision: 1}), Damage: []cluster.Damage{{Kind: cluster.DamageWALMissing}}}
	placed := []plan.StepID{"set-aside@m1", "put-in-place@m1"}
	all := []string{"m1", "m2", "m3"}
	for name, c := range map[string]struct {
		seen, now *stories.World
		done      plan.Progress
		want      string
	}{
		"nothing has changed":            {survivor(), survivor(), progressOf(), ""},
		"only an election":               {survivor(), grown(survivor(), 0, "m1"), progressOf(), ""},
		"a host is unreachable":          {survivor(), survivor().Unreached("m3"), progressOf(), ""},
		"writes in the WAL":              {survivor(), grown(survivor(), 1, "m1"), progressOf(), "m1 has accepted writes"},
		"writes in the db":               {survivor(), applied, progressOf(), "m1 has accepted writes"},
		"writes that are purged":         {survivor(), purged, progressOf(), "m1 has accepted writes"},
		"writes before a saved plan":     {survivor(), grown(survivor(), 1, "m1"), plan.Progress{}, "m1 has accepted writes"},
		"the old quorum is back":         {survivor(), stories.Serving(), progressOf(), "m1 is serving"},
		"a lost disk is back":            {survivor(), stopped(), progressOf(), "m2 has data that this case has not seen"},
		"the survivor is lost":           {survivor(), allLost(), progressOf(), "m1 has lost its data"},
		"the survivor is unreadable":     {survivor(), unreadable, progressOf(), "cannot be read"},
		"restored by hand":               {survivor(), ofCluster(survivor(), foreignID, 50, "m1"), progressOf(), "m1 was replaced"},
		"a failed join left a blank db":  {survivor(), triedToJoin, progressOf(), ""},
		"runs on deleted files":          {survivor(), deleted, progressOf(), "m2 runs on files that were deleted"},
		"gone hosts stay away":           {gone, gone, progressOf(), ""},
		"gone hosts are serving":         {gone, stories.Serving().Dead("m1"), progressOf(), "m2 is serving"},
		"a gone host is ahead":           {gone, ofCluster(stopped(), foreignID, 500, "m2"), progressOf(), "m2 has data that this case has not seen"},
		"replace, forced to serve alone": {damaged(), grown(stories.Serving().Dead("m1", "m2"), 9, "m3"), progressOf(), "m3 is serving"},
		"moved aside":                    {survivor(), allLost(), progressOf("set-aside@m1"), ""},
		"copied back by hand":            {survivor(), survivor(), progressOf("set-aside@m1"), "m1 was replaced"},
		"put in place":                   {survivor(), ofCluster(survivor(), builtID, 2e9, "m1"), progressOf(placed...), ""},
		"put in place, not journaled":    {survivor(), ofCluster(survivor(), builtID, 2e9, "m1"), progressOf(placed[0]), ""},
		"put in place and lost":          {survivor(), allLost(), progressOf(placed...), "m1 has lost its data"},
		"put in place and replaced":      {survivor(), ofCluster(survivor(), foreignID, 2e9, "m1"), progressOf(placed...), "m1 was replaced"},
		"still all lost":                 {allLost(), allLost(), progressOf(), ""},
		"a later backup":                 {allLost(), newSnapshot, progressOf(), "is newer than the plan"},
		"a backup of its own cluster":    {allLost(), newSnapshot, progressOf("start-member@m1"), ""},
		"rewind, just approved":          {rewound(), grown(rewound(), 9, all...), plan.Progress{}, ""},
		"rewind, served on":              {rewound(), grown(rewound(), 9, all...), progressOf(), "m1 has accepted writes"},
		"rewind, wrote until its stop":   {rewound(), grown(stopped(), 9, all...), stoppedAt(time.Second), ""},
		"rewind, wrote after its stop":   {rewound(), grown(stopped(), 9, all...), stoppedAt(-time.Second), "m1 has accepted writes"},
		"started members have written":   {stopped(), grown(stories.Serving(), 9, all...), progressOf(), ""},
		"a disk to start is reverted":    {stopped(), stopped().Reverted("m2"), progressOf(), "m2 has gone back"},
		"a disk to start is lost":        {stopped(), stopped().Gone("m2"), progressOf(), "m2 has lost its data"},
		"replace, the quorum wrote":      {damaged(), grown(damaged(), 9, all...), progressOf(), ""},
		"replace, rejoined by hand":      {damaged(), rejoined, progressOf(), "m3 was replaced"},
		"replace, lost and rejoined":     {oneLost(), rejoined, progressOf(), "m3 is serving"},
		"replace, joined by the case":    {oneLost(), rejoined, progressOf("set-aside@m3", "start-member@m3"), ""},
		"replace, the quorum is lost":    {damaged(), grown(damaged().Dead("m1", "m2"), 9, "m3"), progressOf(), "m3 has accepted writes"},
	} {
		p := planFor(t, c.seen)
		if p.Expect.BuiltBy == "" {
			c.done.Built = 0
		}
		got := p.ChangedData(c.seen.Facts, c.now.Facts, diagnose.Diagnose(c.now.Facts).Candidates, c.done)
		if got.IsZero() != (c.want == "") || !strings.Contains(got.String(), c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRollbackFitsTheCurrentData(t *testing.T) {
	all := []string{"m1", "m2", "m3"}
	moved := map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied}
	placed := map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied, "put-in-place@m1": plan.EffectApplied,
		"set-aside@m2": plan.EffectNothingThere, "set-aside@m3": plan.EffectNothingThere}
	for name, c := range map[string]struct {
		now     *stories.World
		effects map[plan.StepID]plan.Effect
		// want is part of the error, or of the loss and the warnings.
		want            string
		stops, lossless bool
	}{
		"nothing is in place":      {allLost(), moved, "", true, true},
		"started by hand":          {stories.Serving(), map[plan.StepID]plan.Effect{"stop-member@m1": plan.EffectApplied}, "", false, true},
		"copied back by hand":      {survivor(), moved, "if there were any", true, false},
		"has served since":         {ofCluster(stories.Serving(), builtID, plan.DefaultBump+110, all...), placed, "at least 20 revisions", true, false},
		"ends the quorum":          {ofCluster(stories.Serving(), builtID, plan.DefaultBump+110, all...), placed, "will be DOWN", true, false},
		"recovered by other means": {ofCluster(stories.Serving(), foreignID, 2e9, all...), moved, "m1 was replaced", false, false},
	} {
		seen := survivor()
		back, err := plan.Rollback(planFor(t, seen), seen.Facts, c.effects, plan.Choices{Case: "case-2", Current: plan.Current{Facts: c.now.Facts, Progress: progressOf()}})
		said := back.Loss.Revisions.Why
		for _, w := range back.Warnings {
			said += w.String()
		}
		if err != nil {
			said = err.Error()
		}
		if !strings.Contains(said, c.want) || back.HasStep(action.KindStopMember) != c.stops || back.Loss.None() != c.lossless {
			t.Errorf("%s: says %q, stops a member: %v, loses nothing: %v; want %q, %v, %v", name, said, back.HasStep(action.KindStopMember), back.Loss.None(), c.want, c.stops, c.lossless)
		}
	}
}

func TestPlanInheritsFromUnfinishedCase(t *testing.T) {
	first := planFor(t, rewound())
	for name, c := range map[string]struct {
		now            *stories.World
		done           plan.Progress
		carried, drops bool
	}{
		"the old data goes on":    {stopped(), progressOf(), false, true},
		"the new data goes on":    {ofCluster(stopped(), builtID, plan.DefaultBump+90, "m1", "m2", "m3"), progressOf(), true, false},
		"the new data is rebuilt": {ofCluster(survivor(), builtID, plan.DefaultBump+90, "m1"), progressOf("start-member@m1"), true, false},
		"the same source again":   {allLost(), progressOf(), false, false},
	} {
		with := choices()
		with.Attempts = first.Attempts(c.done)
		p, err := plan.Build(c.now.Facts, diagnose.Diagnose(c.now.Facts), with)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, drops := p.DroppedRewind(); len(p.CarriedLosses()) == 1 != c.carried || drops != c.drops {
			t.Errorf("%s: carries %d losses, drops the rewind: %v; want %v, %v", name, len(p.CarriedLosses()), drops, c.carried, c.drops)
		}
	}
}

func TestSavedRewindShowsTheCurrentLoss(t *testing.T) {
	later := ofCluster(rewound(), rewound().Member("m1").Live.Value.ClusterID, 250, "m1", "m2", "m3")
	p := planFor(t, rewound())
	if got := p.CurrentLoss(diagnose.Diagnose(later.Facts)).Revisions; got.OK || !strings.Contains(got.Why, "200 revisions so far") {
		t.Errorf("got %+v, want 200 revisions so far instead of %q", got, p.Loss.Revisions.Why)
	}
}

func TestBetterSourceForUnfinishedCase(t *testing.T) {
	seen, now := allLost(), allLost().Snapshot(70)
	now.Facts.Hosts[0].Snapshots[1].Path = "/b/found.db"
	p, before, after := planFor(t, seen), diagnose.Diagnose(seen.Facts).Candidates, diagnose.Diagnose(now.Facts).Candidates
	if !p.HasBetterSource(before, after, progressOf()) {
		t.Error("a snapshot that has turned up does not count")
	}
	if p.HasBetterSource(after, after, progressOf()) || p.HasBetterSource(before, after, progressOf("start-member@m1")) {
		t.Error("a snapshot counts that the operator has passed over, or although the new cluster has started")
	}
}

func TestRollbackInterruptsOnlyWhatItMust(t *testing.T) {
	stoppedOne := map[plan.StepID]plan.Effect{"stop-member@m1": plan.EffectApplied}
	movedOne := map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied}
	movedAll := map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied, "set-aside@m2": plan.EffectApplied, "set-aside@m3": plan.EffectApplied}
	for name, c := range map[string]struct {
		now      *stories.World
		effects  map[plan.StepID]plan.Effect
		disables bool
	}{
		"all keep running":      {stories.Serving(), stoppedOne, false},
		"none runs":             {stopped(), stoppedOne, true},
		"one moves, two run on": {stories.Serving(), movedOne, true},
		"all move and restart":  {stories.Serving(), movedAll, true},
	} {
		seen := rewound()
		seen.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1", APIServer: cluster.Component{StaticPod: "/manifests/kube-apiserver.yaml"}}}
		back, err := plan.Rollback(planFor(t, seen), seen.Facts, c.effects, plan.Choices{Case: "case-2", Current: plan.Current{Facts: c.now.Facts, Progress: progressOf()}})
		if got := back.HasStep(action.KindDisableComponent); err != nil || got != c.disables {
			t.Errorf("%s: disables the control plane: %t, %v; want %t", name, got, err, c.disables)
		}
		if strings.Contains(fmt.Sprint(back.Warnings), "will be DOWN") {
			t.Errorf("%s: warns of an outage, although a quorum runs afterwards", name)
		}
	}
}

func TestCleanupOfAnOvertakenCaseMayLoseWrites(t *testing.T) {
	for _, overtaken := range []bool{false, true} {
		p, err := plan.Cleanup(planFor(t, damaged()), plan.Choices{Case: "case-2", Overtaken: overtaken})
		if err != nil || strings.Contains(p.Loss.Revisions.Why, "no longer runs on this case's data") != overtaken {
			t.Errorf("overtaken = %t: got %+v, %v", overtaken, p.Loss.Revisions, err)
		}
	}
}
