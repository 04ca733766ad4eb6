package plan_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// For every failure and supervisor, a plan removes the flag before it starts any member.
func TestNoPlanLeavesForceNewClusterBehind(t *testing.T) {
	made := 0
	for name, s := range stories.All() {
		for _, run := range []cluster.Supervisor{{Systemd: "etcd.service"}, {StaticPod: "/etc/kubernetes/manifests/etcd.yaml"}} {
			f := s.World.Facts
			f.Config.Members = slices.Clone(f.Config.Members)
			for i := range f.Config.Members {
				f.Config.Members[i].Run = run
			}
			forced := f.Config.Members[0].Name
			if h, ok := f.Host(f.Config.Members[0].Host); !ok || !h.Reached.OK {
				continue
			}
			m := s.World.Member(forced)
			was := *m
			m.Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
			p, err := plan.Build(f, diagnose.Diagnose(f), choices())
			*m = was
			if err != nil {
				continue // a refusal changes nothing, and the finding reports the flag
			}
			made++
			corrected, started := -1, -1
			for i, x := range p.Steps {
				switch a := x.Action.(type) {
				case action.CorrectStartup:
					corrected = i
				case action.StartMember:
					if started < 0 {
						started = i
					}
					if a.Member == forced && run.StaticPod != "" && len(a.Clients) > 0 {
						corrected = max(corrected, 0) // it joins with a rewritten manifest
					}
				}
			}
			if corrected < 0 || started >= 0 && corrected > started {
				t.Errorf("%s, %+v: the flag is removed at step %d, but the first member is started at step %d", name, run, corrected, started)
			}
		}
	}
	if made < 10 {
		t.Errorf("only %d plans were built, want at least 10", made)
	}
}

// There is a plan although all members are serving.
func TestPlanRemovesLeftoverForceFlag(t *testing.T) {
	w := stories.Serving()
	w.Member("m2").Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Degraded || d.Next != "salvor recover" {
		t.Errorf("got %s and next %q, want degraded and salvor recover", d.Scenario, d.Next)
	}
	p, err := plan.Build(w.Facts, d, choices())
	if err != nil || p.Steps[0].Action.Kind() != action.KindCorrectStartup || !p.Loss.None() {
		t.Fatalf("got error %v, loss %+v, steps %+v; want a lossless plan that removes the flag first", err, p.Loss, p.Steps)
	}
}

// forcedAlone makes m1 serve alone, after --force-new-cluster.
func forcedAlone(w *stories.World) *stories.World {
	m := w.Member("m1")
	m.Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
	m.Live.Value.Members = cluster.Is(m.Live.Value.Members.Value[:1])
	return w
}

// A member that was forced into a new cluster says nothing about the writes on the other members'
// disks.
func TestForcedSingleMemberDoesNotProveNoLoss(t *testing.T) {
	w := forcedAlone(stories.Serving().Gone("m2", "m3"))
	if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); err != nil || !p.Loss.None() {
		t.Errorf("the others have no data: got error %v and loss %+v, want no loss", err, p.Loss)
	}
	w = forcedAlone(stories.Serving().Dead("m2", "m3"))
	w.Member("m1").Live.Value.Revision = 200
	if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); err == nil && (p.Loss.None() || p.Loss.NoneKnown()) {
		t.Errorf("the others have data, and the plan says that nothing is lost: %+v", p.Loss)
	}
	w.Member("m1").Live.Value.Revision, w.Member("m1").Disk.Value.DB.Value.Revision = 50, 50
	if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("the others have more writes: got error %v and steps %+v, want ErrRefused", err, p.Steps)
	}
}

// A member is not touched if it would start on another data dir, write inside its container, or
// fail to join.
func TestMisconfiguredMemberIsNotReplaced(t *testing.T) {
	for want, start := range map[string]cluster.NextStart{
		"container":                   {DataDir: "/x", Unmounted: true},
		"does not match salvor.yaml":  {UnexpectedDir: "/x"},
		"cannot configure it to join": {Refuses: "a script"},
	} {
		w := stories.Serving().Gone("m3")
		w.Member("m3").Start = cluster.Is(start)
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
		if !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v and %d steps, want a refusal with %q", start, err, len(p.Steps), want)
		}
	}
}

func TestOnlyStarts(t *testing.T) {
	start, rebuild := kubePlan(t, stories.Named("stopped").World), kubePlan(t, stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	if !start.OnlyStarts() {
		t.Errorf("%s does not count as a start", stepsInOrder(start))
	}
	for name, change := range map[string]func(*plan.Plan){
		"another scenario": func(p *plan.Plan) { p.Scenario = diagnose.Blocked },
		"a task":           func(p *plan.Plan) { p.Task = plan.TaskRepair },
		"a rollback":       func(p *plan.Plan) { p.Undoes = "case-0" },
		"a rebuild":        func(p *plan.Plan) { p.Steps = rebuild.Steps },
	} {
		p := start
		if change(&p); p.OnlyStarts() {
			t.Errorf("%s counts as a start", name)
		}
	}
}
