package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// A member that runs as a plain process has no manifest to restore.
func TestRollbackRestoresOnlyStaticPodManifests(t *testing.T) {
	for name, w := range map[string]*stories.World{"case-1": kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3")), "": stories.Serving().NoQuorum("m1").Gone("m2", "m3")} {
		p := kubePlan(t, w)
		back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"stop-member@m1": plan.EffectApplied, "set-aside@m1": plan.EffectApplied}, plan.Choices{Case: "case-2"})
		if err != nil {
			t.Fatal(err)
		}
		s, _ := back.Step("start-member@m1")
		if a, ok := s.Action.(action.StartMember); !ok || a.Original != name {
			t.Errorf("got %+v, want Original %q", s.Action, name)
		}
	}
}

// This also applies if the data dir is a mount point, so that its member directory was moved aside.
// An empty WAL dir alone does not count.
func TestRollbackLeavesMemberWithoutDataStopped(t *testing.T) {
	w := stories.Serving().NoQuorum("m1", "m2").Gone("m3")
	w.Damaged("m2", cluster.DamageDB)
	for _, m := range []string{"m1", "m2"} {
		w.Member(m).Disk.Value.MountPoint = true
	}
	for i := range w.Facts.Config.Members {
		m := &w.Facts.Config.Members[i]
		m.WALDir = "/wal/" + m.Name
	}
	p := kubePlan(t, w)
	effects := map[plan.StepID]plan.Effect{}
	for _, m := range []string{"m1", "m2"} {
		effects[plan.StepID("stop-member@"+m)] = plan.EffectApplied
		effects[plan.StepID("set-aside@"+m)] = plan.EffectApplied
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
			t.Errorf("the cleanup leaves %s behind: %v", path, found)
		}
	}
	delete(found, "")
	if len(found) == 0 || found["/d/m1"] || found["/wal/m1"] {
		t.Errorf("the cleanup would remove %v", found)
	}
}

// A plan warns about an API server on an unreachable host. A rollback does so only for hosts that
// the undone plan affected.
func TestUnreachableAPIServerWarning(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2").Unreached("m3").GivenUp("m3"))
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
		t.Errorf("got warnings %q, want one", got)
	}
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied}, plan.Choices{Case: "case-2"})
	if err != nil || len(named(back)) != 0 {
		t.Errorf("the rollback has warnings %q and error %v, want neither", named(back), err)
	}
}

// A rollback restores the old data, but not the --force-new-cluster flag that the case removed.
func TestRollbackDoesNotRestoreForceFlag(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	w.Member("m1").Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/kubernetes/manifests/etcd.yaml"}})
	p := kubePlan(t, w)
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		if s.Action.Risk() != action.RiskHigh {
			effects[s.ID] = plan.EffectApplied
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
		t.Errorf("got %+v, want a start without the original manifest", s.Action)
	}
	for _, s := range back.Steps {
		if s.Action.Kind() == action.KindCorrectStartup {
			t.Errorf("unexpected step %s: %+v", s.ID, s.Action)
		}
	}
	if len(back.Warnings) == 0 {
		t.Error("got no warning, want one")
	}
}
