package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// TestOnlyStaticPodsGetManifestsBack: a member that is a process has none.
func TestOnlyStaticPodsGetManifestsBack(t *testing.T) {
	for name, w := range map[string]*stories.World{"case-1": kubeadm(stories.Serving().Alone("m1").Gone("m2", "m3")), "": stories.Serving().Alone("m1").Gone("m2", "m3")} {
		p := kubePlan(t, w)
		back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"stop-member@m1": plan.EffectHad, "set-aside@m1": plan.EffectHad}, plan.Choices{Case: "case-2"})
		if err != nil {
			t.Fatal(err)
		}
		s, _ := back.Step("start-member@m1")
		if a, ok := s.Action.(action.StartMember); !ok || a.Original != name {
			t.Errorf("%q: %+v", name, s.Action)
		}
	}
}

// TestWhoseDataWasGoneStaysStopped, also where the data dir is a mount point, so
// that what is set aside is the folder in it; the WAL dir says nothing.
func TestWhoseDataWasGoneStaysStopped(t *testing.T) {
	w := stories.Serving().Alone("m1", "m2").Gone("m3")
	w.Damaged("m2", cluster.DamageDB)
	for _, m := range []string{"m1", "m2"} {
		w.M(m).Disk.Value.MountPoint = true
	}
	for i := range w.Facts.Config.Members {
		m := &w.Facts.Config.Members[i]
		m.WALDir = "/wal/" + m.Name
	}
	p := kubePlan(t, w)
	effects := map[plan.StepID]plan.Effect{}
	for _, m := range []string{"m1", "m2"} {
		effects[plan.StepID("stop-member@"+m)] = plan.EffectHad
		effects[plan.StepID("set-aside@"+m)] = plan.EffectHad
		effects[plan.StepID("set-aside@"+m+"-wal")] = plan.EffectEmpty
	}
	effects["set-aside@m1"] = plan.EffectEmpty
	back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[plan.StepID]bool{"start-member@m1": false, "start-member@m2": true} {
		if _, ok := back.Step(id); ok != want {
			t.Errorf("%s: planned %v, want %v", id, ok, want)
		}
	}
	clean, err := plan.Cleanup(p, plan.Choices{Case: "case-3"})
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, s := range clean.Steps {
		found[s.Action.(action.Discard).Path] = true
	}
	for _, path := range []string{"/d/m1/member.salvor-case-1", "/d/m1/.salvor-case-1.new", "/d/m1/.salvor-case-1.new.salvor.json", "/wal/m1.salvor-case-1", "/wal/m1.salvor-case-1.new"} {
		if !found[path] {
			t.Errorf("the clean-up leaves %s behind: %v", path, found)
		}
	}
	delete(found, "")
	if len(found) == 0 || found["/d/m1"] || found["/wal/m1"] {
		t.Errorf("the clean-up would remove %v", found)
	}
}

// TestWhoIsNamedAsOutOfReach: the API server of a machine that nobody reaches, and
// on a rollback only where the undone plan has worked.
func TestWhoIsNamedAsOutOfReach(t *testing.T) {
	w := kubeadm(stories.Serving().Alone("m1").Gone("m2").Unreached("m3").GivenUp("m3"))
	named := func(p plan.Plan) (out []string) {
		for _, x := range p.Warnings {
			if x.Key == "warning.api-unreached" {
				out = append(out, x.String())
			}
		}
		return out
	}
	p := kubePlan(t, w)
	if got := named(p); len(got) != 1 {
		t.Errorf("the plan names %q", got)
	}
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectHad}, plan.Choices{Case: "case-2"})
	if err != nil || len(named(back)) != 0 {
		t.Errorf("the rollback names %q, %v", named(back), err)
	}
}

// TestNoRollbackForcesANewClusterAgain: what a case has taken out of the files from which
// a member is started does not return with its old data.
func TestNoRollbackForcesANewClusterAgain(t *testing.T) {
	w := kubeadm(stories.Serving().Alone("m1").Gone("m2", "m3"))
	w.M("m1").Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/kubernetes/manifests/etcd.yaml"}})
	p := kubePlan(t, w)
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		if s.Action.Risk() != action.RiskHigh {
			effects[s.ID] = plan.EffectHad
		}
	}
	if _, ok := p.Step("mend-start@m1"); !ok {
		t.Fatal("the plan leaves the flag behind")
	}
	back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	s, _ := back.Step("start-member@m1")
	if a, ok := s.Action.(action.StartMember); !ok || a.Original != "" {
		t.Errorf("it is started as %+v", s.Action)
	}
	for _, s := range back.Steps {
		if s.Action.Kind() == action.KindCorrectStartup {
			t.Errorf("%s: %+v", s.ID, s.Action)
		}
	}
	if len(back.Warnings) == 0 {
		t.Error("nobody is told")
	}
}
