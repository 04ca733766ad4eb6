package plan_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func largeSurvivor() *stories.World {
	w := kubeadm(stories.Serving().Gone("m1", "m3").NoQuorum("m2"))
	db := &w.Member("m2").Disk.Value.DB.Value
	db.Size, db.InUse = 1<<30, 1<<30
	return w
}

func TestLargeDBIsServedFirst(t *testing.T) {
	w := largeSurvivor()
	p := kubePlan(t, w)
	order := []plan.StepID{"stop-member@m3", "build-member@m2", "set-aside@m1", "start-member@m2", "check-hash@m2", "release-component@kube-apiserver.hm2",
		"await-api@hm2", "add-learner@m1", "start-member@m1", "promote-learner@m1", "add-learner@m3", "promote-learner@m3", "release-component@kube-scheduler.hm2"}
	for i, id := range order[1:] {
		if !comesAfter(p, id, order[i]) {
			t.Errorf("%s does not wait for %s in %s", id, order[i], stepsInOrder(p))
		}
	}
	if p.HasStep(action.KindSalvage, action.KindCopyFiles) || !strings.Contains(fmt.Sprint(p.Warnings), "only on m2 until m1 has joined") {
		t.Errorf("got %s with %v, want no copy and a warning", stepsInOrder(p), p.Warnings)
	}
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectApplied
		if _, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "back"}); err != nil {
			t.Errorf("rollback after %s: %v", s.ID, err)
		}
	}
	setNeeds(&p, "canary@m2-alone", "start-member@m2")
	if p.Check() == nil {
		t.Error("an API server may start before the hash is checked")
	}
}

func TestWhenAllMembersAreBuilt(t *testing.T) {
	for name, change := range map[string]func(*stories.World, *plan.Choices){
		"on request":     func(_ *stories.World, c *plan.Choices) { c.Rebuild = plan.RebuildAll },
		"a small db":     func(w *stories.World, _ *plan.Choices) { w.Member("m2").Disk.Value.DB.Value.InUse = cluster.LargeDB },
		"near the quota": func(w *stories.World, _ *plan.Choices) { w.Member("m2").Live.Value.DBQuota = 1100 << 20 },
	} {
		w, c := largeSurvivor(), choices()
		change(w, &c)
		if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c); err != nil || p.ServesFirst() || !p.HasStep(action.KindSalvage) {
			t.Errorf("%s: got %s, %v", name, stepsInOrder(p), err)
		}
	}
}

func TestEveryRebuildHasAPlanWithOneMember(t *testing.T) {
	for name := range stories.All() {
		f, c := stories.Named(name).World.Facts, choices()
		c.Rebuild = plan.RebuildOne
		all, want := build(t, name)
		if one, err := plan.Build(f, diagnose.Diagnose(f), c); (err == nil) != (want == nil) || !reflect.DeepEqual(one.Loss, all.Loss) || !slices.Equal(one.Checks(), all.Checks()) {
			t.Errorf("%s: got %v and %+v, want %v and %+v", name, err, one.Loss, want, all.Loss)
		}
	}
}

func TestKubeletsThatWaitForTheAPI(t *testing.T) {
	w, c := kubeadm(stories.Serving().Gone("m1", "m3").NoQuorum("m2")), choices()
	c.LateWorkers.Workers = []string{"unlisted"}
	behindBalancer(w, "m2")
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	for id, late := range map[plan.StepID]bool{"restart-kubelet@hm1": false, "restart-kubelet@hm2": true, "restart-kubelet@hm2-bypass": false, "restart-workers@unlisted": true} {
		if err != nil || comesAfter(p, id, "await-api@hm2") != late {
			t.Errorf("%s: got %s, %v; want it after the API: %t", id, stepsInOrder(p), err, late)
		}
	}
}

func TestDamagedDBIsNoSeed(t *testing.T) {
	w := largeSurvivor()
	d := diagnose.Diagnose(w.Facts) // a complete WAL would make up for the damage
	w.Member("m2").Disk.Value.Damage = []cluster.Damage{{Kind: cluster.DamageDB}}
	if p, err := plan.Build(w.Facts, d, choices()); err != nil || p.ServesFirst() {
		t.Errorf("got %s, %v; want a salvage", stepsInOrder(p), err)
	}
}

func TestIneffectiveRebuildFlagIsExplained(t *testing.T) {
	for rebuild, want := range map[plan.Rebuild]bool{plan.RebuildOne: true, "": false} {
		w, c := largeSurvivor(), choices()
		w.Member("m2").Live.Value.DBQuota, c.Rebuild = 1100<<20, rebuild
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
		if got := strings.Contains(fmt.Sprint(p.Warnings), "no effect, because the db has an alarm or is near its quota"); err != nil || got != want {
			t.Errorf("--rebuild %q: got %v, %v; want an explanation: %t", rebuild, p.Warnings, err, want)
		}
	}
}

func TestAllMembersAreBuiltIfOneCannotJoin(t *testing.T) {
	for member, servesFirst := range map[string]bool{"m1": false, "m3": true} {
		w, c := onlyM3Survives(), choices()
		w.Member(member).Start.Value.Refuses, c.Rebuild = "its script sets ETCD_INITIAL_CLUSTER", plan.RebuildOne
		if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c); err != nil || p.ServesFirst() != servesFirst {
			t.Errorf("%s cannot join: got %s, %v; want to serve first: %t", member, stepsInOrder(p), err, servesFirst)
		}
	}
}

func TestSeedIsBuiltDuringTheStopOnlyIfAllDataIsLost(t *testing.T) {
	for waits, w := range map[bool]*stories.World{false: stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), true: stories.Serving().Snapshot(70)} {
		w, c := kubeadm(w), choices()
		d := diagnose.Diagnose(w.Facts)
		snapshot := slices.IndexFunc(d.Candidates, func(c selection.Candidate) bool { return c.Kind == selection.FromSnapshot })
		c.Rebuild, c.Source, c.Rewind = plan.RebuildOne, d.Candidates[snapshot].ID, waits
		p, err := plan.Build(w.Facts, d, c)
		if err != nil || !p.ServesFirst() {
			t.Fatalf("got %s, %v", stepsInOrder(p), err)
		}
		if got := comesAfter(p, p.Expect.BuiltBy, "stop-member@m2"); got != waits {
			t.Errorf("%s: the build waits for the stop = %t, want %t", p.Scenario, got, waits)
		}
		for _, member := range []plan.StepID{"m1", "m2", "m3"} {
			if aside := "set-aside@" + member; !comesAfter(p, aside, "stop-member@m2") || !comesAfter(p, aside, p.Expect.BuiltBy) {
				t.Errorf("%s: %s does not wait for both the stop and the build", p.Scenario, aside)
			}
		}
	}
}
