package plan_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// TestNoPlanLeavesForceNewClusterBehind: whatever is wrong, and however the member is
// started, a plan that does anything takes the flag out before it starts a member.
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
			m := s.World.M(forced)
			was := *m
			m.Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
			p, err := plan.Build(f, diagnose.Diagnose(f), choices())
			*m = was
			if err != nil {
				continue // a refusal leaves everything as it is, and the finding says it
			}
			made++
			mended, started := -1, -1
			for i, x := range p.Steps {
				switch a := x.Action.(type) {
				case action.CorrectStartup:
					mended = i
				case action.StartMember:
					if started < 0 {
						started = i
					}
					if a.Member == forced && run.StaticPod != "" && len(a.Clients) > 0 {
						mended = max(mended, 0) // it joins with a manifest that was written anew
					}
				}
			}
			if mended < 0 || started >= 0 && mended > started {
				t.Errorf("%s, %+v: taken out at step %d, the first member is started at step %d", name, run, mended, started)
			}
		}
	}
	if made < 10 {
		t.Errorf("only %d plans were made", made)
	}
}

// TestAForgottenFlagIsAllThatIsWrong: all members serve, and there is a plan.
func TestAForgottenFlagIsAllThatIsWrong(t *testing.T) {
	w := stories.Serving()
	w.M("m2").Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Degraded || d.Next != "salvor recover" {
		t.Errorf("%s, next %q", d.Scenario, d.Next)
	}
	p, err := plan.Build(w.Facts, d, choices())
	if err != nil || p.Steps[0].Action.Kind() != action.KindCorrectStartup || !p.Loss.None() {
		t.Fatalf("%v, loss %+v, %+v", err, p.Loss, p.Steps)
	}
}

// forcedAlone is m1 serving by itself after --force-new-cluster.
func forcedAlone(w *stories.World) *stories.World {
	m := w.M("m1")
	m.Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
	m.Live.Value.Members = cluster.Is(m.Live.Value.Members.Value[:1])
	return w
}

// TestOneServingMemberProvesNothing while it was made by force: what the others have
// acknowledged lies on their disks.
func TestOneServingMemberProvesNothing(t *testing.T) {
	w := forcedAlone(stories.Serving().Gone("m2", "m3"))
	if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); err != nil || !p.Loss.None() {
		t.Errorf("the others have nothing: %v, loss %+v", err, p.Loss)
	}
	w = forcedAlone(stories.Serving().Dead("m2", "m3"))
	w.M("m1").Live.Value.Revision = 200
	if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); err == nil && (p.Loss.None() || p.Loss.NoneKnown()) {
		t.Errorf("the others have data, and the plan says that nothing is lost: %+v", p.Loss)
	}
	w.M("m1").Live.Value.Revision, w.M("m1").Disk.Value.DB.Value.Revision = 50, 50
	if p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("the others have seen more, and there is a plan: %v, %+v", err, p.Steps)
	}
}

// TestNothingIsPutWhereNobodyLooks: a member that would start on other data, or in
// its container, or that could not join, is not touched.
func TestNothingIsPutWhereNobodyLooks(t *testing.T) {
	for want, start := range map[string]cluster.NextStart{
		"container":                 {DataDir: "/x", Unmounted: true},
		"not what salvor.yaml says": {Other: "/x"},
		"cannot be told to":         {Refuses: "a script"},
	} {
		w := stories.Serving().Gone("m3")
		w.M("m3").Start = cluster.Is(start)
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
		if !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, %d steps", start, err, len(p.Steps))
		}
	}
}
