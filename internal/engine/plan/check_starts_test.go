package plan_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func harmfulStarts() map[rules.Code]cluster.NextStart {
	return map[rules.Code]cluster.NextStart{
		rules.StartDeletes:    {Deletes: []string{"rm -rf /var/lib/etcd/member"}},
		rules.DataNotMounted:  {DataDir: "/x", Unmounted: true},
		rules.StartsElsewhere: {DataDir: "/x", UnexpectedDir: "/x"},
	}
}

func TestRepairDoesNotStartAHarmfulMember(t *testing.T) {
	for code, start := range harmfulStarts() {
		w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1")
		unaware := diagnose.Diagnose(w.Facts)
		w.Member("m1").Start = cluster.Is(start)
		d := diagnose.Diagnose(w.Facts)
		if len(d.Repairs()) > 0 || !strings.Contains(fmt.Sprint(d.Outages), "salvor explain "+string(code)) {
			t.Errorf("%s: got the outages %v, want advice instead of a repair", code, d.Outages)
		}
		for _, d := range []diagnose.Diagnosis{d, unaware} {
			if p, err := plan.Build(w.Facts, d, plan.Choices{Case: "case", Token: "token", Repair: true}); !errors.Is(err, plan.ErrRefused) {
				t.Errorf("%s: got %s, %v; want a refusal", code, stepsInOrder(p), err)
			}
		}
		w.Node("m1").Setup.Value.Remedy.Trouble.UnsafeStart = start.Harm("m1")
		p, err := repairOf(w, true)
		if err != nil || p.Steps[0].Action.Kind() != action.KindEditFiles {
			t.Fatalf("%s: got %s, %v; want the remedy that removes the harm", code, stepsInOrder(p), err)
		}
		if _, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{p.Steps[0].ID: plan.EffectApplied}, plan.Choices{Case: "back"}); !errors.Is(err, plan.ErrIrreversible) {
			t.Errorf("%s: got %v, want no rollback that brings the harm back", code, err)
		}
	}
}

func TestTasksPassTheStartCheck(t *testing.T) {
	pod := cluster.Member{Name: "m1", Host: "h1", Run: cluster.Supervisor{StaticPod: "etcd.yaml"}}
	unit := cluster.Member{Name: "m2", Host: "h2", Run: cluster.Supervisor{Systemd: "etcd"}}
	deletes, forced := harmfulStarts()[rules.StartDeletes], cluster.NextStart{Forced: []string{"etcd.yaml"}}
	stop, start, kubelet := action.StopMember{Member: "m1"}, action.StartMember{Member: "m1"}, action.RestartKubelet{}
	for name, c := range map[string]struct {
		host    string
		next    cluster.NextStart
		actions []action.Action
		refused bool
	}{
		"kubelet of a pod":          {"h1", deletes, []action.Action{kubelet}, true},
		"kubelet beside a unit":     {"h2", deletes, []action.Action{kubelet}, false},
		"reboot of a unit's host":   {"h2", deletes, []action.Action{action.SwitchOff{Reboot: true}}, true},
		"kubelet of a disabled pod": {"h1", deletes, []action.Action{stop, action.AwaitAPI{}, kubelet}, false},
		"start after a stop":        {"h1", deletes, []action.Action{stop, start}, true},
		"flag left":                 {"h1", forced, []action.Action{kubelet}, true},
		"flag removed":              {"h1", forced, []action.Action{action.CorrectStartup{Member: "m1"}, kubelet}, false},
		"another's flag removed":    {"h1", forced, []action.Action{action.CorrectStartup{Member: "m2"}, kubelet}, true},
		"flag replaced by a join":   {"h1", forced, []action.Action{stop, action.StartMember{Member: "m1", Clients: []string{"url"}}, kubelet}, false},
	} {
		p := plan.Plan{Config: cluster.Config{Members: []cluster.Member{pod, unit}}, Steps: plan.OneAfterAnother(c.host, c.actions...)}
		if err := p.CheckStarts(func(cluster.Member) cluster.NextStart { return c.next }); errors.Is(err, plan.ErrRefused) != c.refused {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, c.refused)
		}
	}
}

func TestDataOfAStrayEtcdIsSavedFirst(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().Dead("m1")
	m, s := w.Member("m1"), &w.Node("m1").Setup.Value
	m.Start = cluster.Is(cluster.NextStart{DataDir: "/x", Unmounted: true, Astray: true})
	m.Live = cluster.WithReason(cluster.ReasonOtherEtcd, m.Live)
	s.Programs[2].Problem = m.Start.Value.Harm("m1")
	s.Remedy = cluster.Remedy{Trouble: cluster.Trouble{Link: cluster.LinkEtcd, UnsafeStart: s.Programs[2].Problem},
		Steps: []i18n.Text{i18n.Verbatim("restore etcd.yaml")}, Edits: []cluster.FileEdit{{}}, Restart: []string{"etcd"}}
	p, err := repairOf(w, true)
	if err != nil || !strings.HasPrefix(stepsInOrder(p), "save-snapshot@m1 edit-files@hm1 restart-unit@kubelet.hm1") || !strings.Contains(fmt.Sprint(p.Warnings), "m1-started-empty.db") {
		t.Fatalf("got %s with the warnings %v, %v; want a snapshot first, and its path", stepsInOrder(p), p.Warnings, err)
	}
	if pods := fmt.Sprint(p.Steps[2].Action.(action.RestartUnit).Pods); pods != "[etcd kube-apiserver kube-scheduler]" {
		t.Errorf("the plan stops %s, want everything that has used the empty etcd", pods)
	}
}

func TestNodesGetTheirCABackBeforeAnyIsChecked(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2", "m3")
	if p, _ := repairOf(w, true); p.RestoresCA() {
		t.Error("an ordinary repair needs the confirmation for a CA")
	}
	p, err := repairOf(w.ReplacedCA("m1", "m2", "m3"), true)
	if before, _, _ := strings.Cut(stepsInOrder(p), "edit-files@hm3"); err != nil || !p.RestoresCA() || strings.Contains(before, "await-quorum") {
		t.Errorf("got %s, %v; want no wait for a quorum before all nodes have the same CA", stepsInOrder(p), err)
	}
}
