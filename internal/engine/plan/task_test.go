package plan_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// fullRollback returns the rollback of a plan whose steps have all taken effect.
func fullRollback(t *testing.T, p plan.Plan) plan.Plan {
	t.Helper()
	had := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		had[s.ID] = plan.EffectApplied
	}
	back, err := plan.Rollback(p, cluster.Facts{}, had, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	return back
}

func TestOnlyAReleasedNodeReturnsOrIsReplaced(t *testing.T) {
	cfg := kubeadm(stories.Serving()).Facts.Config
	node := func(s nodehealth.State, released bool) plan.FailedNode {
		return plan.FailedNode{NodeStatus: nodehealth.NodeStatus{Name: "w", State: s, Released: released}, Through: "hm1"}
	}
	_, err := plan.Replace(cfg, node(nodehealth.Dead, true), "c")
	wantError(t, "without a hook", err, "hooks.replace")
	cfg.Hooks.Replace = []string{"order", "{node}"}
	for _, c := range []struct {
		node              plan.FailedNode
		returns, replaces string
	}{
		{node(nodehealth.Ready, true), "", "run `salvor workloads nodes release w` first"},
		{node(nodehealth.Dead, true), "not Ready", ""},
		{node(nodehealth.Dead, false), "in service", "run `salvor workloads nodes release w` first"},
	} {
		_, err := plan.Return(cfg, c.node, "c")
		wantError(t, "return", err, c.returns)
		p, err := plan.Replace(cfg, c.node, "c")
		wantError(t, "replace", err, c.replaces)
		if err == nil && (len(p.Steps) != 1 || fmt.Sprint(p.Steps[0].Action.(action.RunHook).Command) != "[order w]") {
			t.Errorf("got %+v, want only the replace hook", p.Steps)
		}
	}
}

// Controllers are restarted only after lifting a wave that has kept them in a long backoff.
func TestLiftRestartsOnlyControllersInBackoff(t *testing.T) {
	cfg := kubeadm(stories.Serving()).Facts.Config
	for _, wave := range quarantine.Waves() {
		for _, whole := range []bool{true, false} {
			p, err := plan.Lift(cfg, "hm1", []quarantine.Lifting{{Wave: wave, WholeWave: whole}}, []string{"hm1", "hm2"}, "c", nil)
			want := " edit-objects@" + string(wave)
			if whole && slices.Contains([]quarantine.Wave{quarantine.Jobs, quarantine.Cleanup, quarantine.Evictions}, wave) {
				want += " | restart-component@hm1 | restart-component@hm2"
			}
			if got := order(p, err); got != want || p.Steps[0].Optional {
				t.Errorf("whole %t: got %s, want %s", whole, got, want)
			}
		}
	}
}

func TestUndeleteRollbackWarnsOfOperators(t *testing.T) {
	cfg := kubeadm(stories.Serving()).Facts.Config
	if _, err := plan.Undelete(cfg, "hm1", plan.ObjectRestore{}, "c"); !errors.Is(err, plan.ErrNothingToDo) {
		t.Errorf("without objects: %v", err)
	}
	database := worklist.Ref{Group: "example.com", Kind: "Database", Resource: "databases"}
	for _, c := range []struct {
		object worklist.Item
		named  bool
	}{
		{worklist.Item{Ref: database, Change: worklist.Created}, true},
		{worklist.Item{Ref: database, Change: worklist.Replaced}, false},
		{worklist.Item{Ref: worklist.Ref{Kind: "Secret", Resource: "secrets"}, Change: worklist.Created}, false},
	} {
		p, err := plan.Undelete(cfg, "hm1", plan.ObjectRestore{Objects: []worklist.Item{c.object}}, "c")
		if err != nil {
			t.Fatal(err)
		}
		if said := fullRollback(t, p).Warnings; len(said) > 0 != c.named || c.named && !strings.Contains(said[0].String(), "Database.example.com") {
			t.Errorf("%+v: got warnings %v, want the kind named: %t", c.object, said, c.named)
		}
		list, _ := worklist.NewList([]worklist.Item{c.object}, func([]byte) error { return nil })
		if p, err = plan.Undelete(cfg, "hm1", plan.ObjectRestore{List: list}, "c"); err != nil || len(fullRollback(t, p).Warnings) > 0 != c.named {
			t.Errorf("%+v in a list: got %v, want a warning: %t", c.object, err, c.named)
		}
	}
}

func TestChecksFollowFromPlan(t *testing.T) {
	cfg := kubeadm(stories.Serving()).Facts.Config
	pool, _ := plan.Pools{"worker": {}}.Plan(cfg, "c")
	on, _ := plan.PowerOn(cfg, nil, "", "c")
	canary, _ := plan.Canary(cfg, "hm1", "c")
	without := plan.HealthCheck(cfg)
	cfg.Applications = []cluster.Application{{Name: "shop"}}
	task, _ := plan.Canary(cfg, "hm1", "c")
	for name, c := range map[string]struct {
		p     plan.Plan
		check plan.Check
		want  bool
	}{
		"a pool": {pool, plan.CheckFinished, true}, "power": {on, plan.CheckFinished, true}, "a canary": {canary, plan.CheckFinished, false},
		"applications": {plan.HealthCheck(cfg), plan.CheckApplications, true}, "none": {without, plan.CheckApplications, false}, "a task": {task, plan.CheckApplications, false},
	} {
		if slices.Contains(c.p.Checks(), c.check) != c.want {
			t.Errorf("%s: got %v, want %s included: %t", name, c.p.Checks(), c.check, c.want)
		}
	}
}

func TestCanaryAloneIsBriefButAwaitsEveryTurn(t *testing.T) {
	p, err := plan.Canary(kubeadm(stories.Serving()).Facts.Config, "hm1", "c")
	var walks []action.WalkCanary
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.WalkCanary); ok {
			walks = append(walks, a)
		}
	}
	if err != nil || len(walks) < 2 {
		t.Fatalf("got %d nodes (%v), want several", len(walks), err)
	}
	for _, a := range walks {
		if last := walks[len(walks)-1].Turn; !a.Brief || a.LastTurn != last {
			t.Errorf("got %+v, want it to be brief and to wait for turn %d", a, last)
		}
	}
}

func TestUnitIsStoppedBeforeItsFilesAreRestored(t *testing.T) {
	cfg := stories.Serving().Facts.Config
	cfg.Members[0].Run.Systemd, cfg.Members[1].Run.Systemd = "etcd", "etcd"
	got := order(plan.PutBack(cfg, []plan.HostFiles{{Host: "hm1", HasUnits: true}, {Host: "hm2"}, {Host: "hm3", HasUnits: true}}, "c"))
	if want := " stop-member@hm1 | put-files@hm1 | put-files@hm2 | put-files@hm3"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestRecoveriesAndRepairsAreIncidents(t *testing.T) {
	for task, want := range map[plan.Task]bool{"": true, plan.TaskRepair: true, plan.TaskDowngrade: true, plan.TaskPutBack: false} {
		if got := task.IsIncident(); got != want {
			t.Errorf("%q: got %t, want %t", task, got, want)
		}
	}
}
