package plan_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func repairOf(w *stories.World, attended bool) (plan.Plan, error) {
	return plan.Build(w.Facts, diagnose.Diagnose(w.Facts), plan.Choices{Case: "case", Token: "token", Repair: attended})
}

func stepsInOrder(p plan.Plan) string {
	var ids []string
	for _, s := range p.Steps {
		ids = append(ids, string(s.ID))
	}
	return strings.Join(ids, " ")
}

func TestRepairTriesOneNodeFirst(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2")
	p, err := repairOf(w, true)
	const want = "edit-files@hm1 restart-unit@kubelet.hm1 await-quorum@m1 await-api@hm1 edit-files@hm2 restart-unit@kubelet.hm2 await-quorum@m2 await-api@hm2 "
	if err != nil || !strings.HasPrefix(stepsInOrder(p), want) {
		t.Fatalf("got %s, %v; want %s…", stepsInOrder(p), err, want)
	}
	for i, s := range p.Steps[1:] {
		if p.Steps[i].Optional || !slices.Contains(s.Needs, p.Steps[i].ID) {
			t.Errorf("%s can run although %s has failed", s.ID, p.Steps[i].ID)
		}
	}
	if pods := p.Steps[1].Action.(action.RestartUnit).Pods; !slices.Equal(pods, []string{"kube-apiserver"}) {
		t.Errorf("the plan stops %v, want only the API server", pods)
	}
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{p.Steps[0].ID: plan.EffectApplied, p.Steps[1].ID: plan.EffectApplied}, plan.Choices{Case: "back"})
	if err != nil || stepsInOrder(back) != "edit-files@hm1 restart-unit@kubelet.hm1" || !back.Steps[0].Action.(action.EditFiles).Back {
		t.Errorf("got the rollback %s, %v; want it to undo the edit and restart", stepsInOrder(back), err)
	}
	if _, err := repairOf(w, false); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("unattended: got %v, want a refusal", err)
	}
}

func TestDeadWebhookIsIgnoredOnce(t *testing.T) {
	hook := cluster.Webhook{Object: "ValidatingWebhookConfiguration/policy", Name: "check.example.com"}
	p, err := repairOf(stories.HealthyControlPlane().WithPrograms().ClientsFail(cluster.ClientCheck{Error: "failed calling webhook", Webhooks: []cluster.Webhook{hook}}), true)
	if err != nil || stepsInOrder(p) != "edit-objects@hm1" || len(p.Warnings) != 1 {
		t.Fatalf("got %s with the warnings %v, %v; want one edit and one warning", stepsInOrder(p), p.Warnings, err)
	}
	if e := p.Edits()[0]; e.Object.String() != "validatingwebhookconfigurations/policy" || e.Fields[0].To != "Ignore" {
		t.Errorf("got %+v, want failurePolicy Ignore", e)
	}
}

func TestRepairWithoutQuorumChecksTheFirstNodesThatHaveOne(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2", "m3").Dead("m1", "m2", "m3")
	for _, m := range []string{"m1", "m2", "m3"} {
		s := &w.Node(m).Setup.Value
		s.Programs[1].Since, s.Programs[1].Fatal, s.Programs[1].Errors = time.Time{}, true, []string{"unknown flag"}
		s.Remedy.Trouble.Link, s.Remedy.Restart = cluster.LinkKubelet, []string{"kubelet"}
		w.Kube(m).Kubelet.Value.Answers = cluster.Is(false)
	}
	p, err := repairOf(w, true)
	first, last, _ := strings.Cut(stepsInOrder(p), "edit-files@hm3")
	if err != nil || !strings.HasSuffix(first, "await-api@hm2 ") || !strings.Contains(last, "await-api@hm3") || strings.Index(first, "await-api@hm1") < strings.Index(first, "edit-files@hm2") {
		t.Errorf("got %s, %v; want two nodes to be repaired and checked before the third", stepsInOrder(p), err)
	}
}

func TestRepairIsUndoneOneNodeAtATime(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2")
	p, err := repairOf(w, true)
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectApplied
	}
	back, backErr := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "back"})
	const want = "edit-files@hm2 restart-unit@kubelet.hm2 await-quorum@m2 edit-files@hm1 restart-unit@kubelet.hm1"
	if err = errors.Join(err, backErr); err != nil || stepsInOrder(back) != want {
		t.Fatalf("got %s, %v; want %s", stepsInOrder(back), err, want)
	}
	for i, s := range back.Steps[1:] {
		if !slices.Contains(s.Needs, back.Steps[i].ID) {
			t.Errorf("%s does not wait for %s", s.ID, back.Steps[i].ID)
		}
	}
}

func TestRepairWarnsIfItRestartsAMemberThatTheQuorumNeeds(t *testing.T) {
	for _, c := range []struct {
		restart       string
		needed, warns bool
	}{{"etcd", true, true}, {"etcd", false, false}, {"kube-apiserver", true, false}} {
		w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1")
		w.Node("m1").Setup.Value.Remedy.Restart = []string{c.restart}
		if c.needed {
			w.Dead("m3")
		}
		p, err := repairOf(w, true)
		warns := slices.ContainsFunc(p.Warnings, func(w i18n.Text) bool { return w.Key == "warning.repair-node-quorum" })
		if err != nil || p.Task != plan.TaskRepair || warns != c.warns {
			t.Errorf("%+v: got the task %q, the warnings %v and the error %v", c, p.Task, p.Warnings, err)
		}
	}
}

func TestRepairThatTouchesPodsEndsWithTheCanary(t *testing.T) {
	apiServer, kubelet := stories.HealthyControlPlane().WithPrograms().BadManifest("m1"), stories.HealthyControlPlane().WithPrograms().BadManifest("m1")
	kubelet.Node("m1").Setup.Value.Remedy.Restart = []string{"kubelet"}
	for want, w := range map[bool]*stories.World{false: apiServer, true: kubelet} {
		p, err := repairOf(w, true)
		const end = "start-canary@hm1 walk-canary@hm1 walk-canary@hm2 walk-canary@hm3 end-canary@hm1"
		if err != nil || strings.HasSuffix(stepsInOrder(p), end) != want || slices.Contains(p.Checks(), plan.CheckDataPlane) != want {
			t.Errorf("got %s with the checks %v, %v; want a canary on all nodes: %v", stepsInOrder(p), p.Checks(), err, want)
		}
	}
}

func TestLostFileStaysAfterAFailedRepair(t *testing.T) {
	for kind, want := range map[string]bool{cluster.SetupChanged: true, cluster.SetupCreated: false} {
		w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1")
		w.Node("m1").Setup.Value.Remedy.Edits[0].Change.Kind = kind
		if p, err := repairOf(w, true); err != nil || p.IsWorthUndoing() != want {
			t.Errorf("a %s file: got %v, %v; want %v", kind, p.IsWorthUndoing(), err, want)
		}
	}
}

func TestRepairIsUndoneOnlyIfItHasChangedSomething(t *testing.T) {
	final, undoable, edits := action.RunCommand{}, action.RunCommand{Undo: []string{"swapon", "-a"}}, action.EditFiles{}
	for name, c := range map[string]struct {
		task    plan.Task
		actions []action.Action
		want    bool
	}{
		"a command without an undo": {plan.TaskRepair, []action.Action{final}, false},
		"a command with an undo":    {plan.TaskRepair, []action.Action{undoable}, true},
		"an edit before a command":  {plan.TaskRepair, []action.Action{edits, final}, true},
		"another task":              {plan.TaskCertificates, []action.Action{edits}, false},
	} {
		if got := (plan.Plan{Task: c.task, Steps: plan.OneAfterAnother("hm1", c.actions...)}).IsWorthUndoing(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestRepairFitsWhileItsNodesNeedIt(t *testing.T) {
	outagesOn := func(hosts ...string) (d diagnose.Diagnosis) {
		for _, h := range hosts {
			d.Outages = append(d.Outages, diagnose.Outage{Host: h})
		}
		return d
	}
	if !plan.SameOutage(outagesOn("b"), outagesOn("a", "b")) {
		t.Error("an outage on another node makes the repair stale")
	}
	repairsB := outagesOn("a", "b")
	repairsB.Outages[1].Repair = slices.Grow(repairsB.Outages[1].Repair, 1)[:1]
	if !plan.SameOutage(repairsB, outagesOn("b")) {
		t.Error("the end of an outage that the plan does not repair makes it stale")
	}
	if plan.SameOutage(outagesOn("a", "b"), outagesOn("b")) {
		t.Error("a repair would change a node that works again")
	}
}
