package plan_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestAftercareAfterRestoringOldData(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	if p := kubePlan(t, w); p.RestoresOldData() || slices.Contains(p.Checks(), plan.CheckDataPlane) {
		t.Error("a survivor without known loss is treated as old data")
	} else if _, waits := p.Step("await-quarantine@hm1"); waits {
		t.Error("the plan waits for a quarantine, but there is none")
	}
	if p, _ := build(t, "all-lost"); p.RestoresOldData() {
		t.Error("etcd without Kubernetes is treated as a restore of old data")
	}
	d, c := diagnose.Diagnose(w.Facts), choices()
	for i := range d.Candidates {
		d.Candidates[i].Loss = selection.Loss{Revisions: cluster.Is(int64(5)), UnknownPods: []selection.UnknownPod{{Host: "worker"}}}
	}
	c.Quarantine = quarantine.Proposal{Holds: true, Edits: quarantine.HoldEvictions("case", time.Time{}), Policies: quarantine.Waves(), Restart: map[string][]string{"worker": {"a/b"}}}
	p, err := plan.Build(w.Facts, d, c)
	if err != nil || !p.RestoresOldData() || len(p.Edits()) != 2 || !slices.Contains(p.Checks(), plan.CheckDataPlane) {
		t.Fatalf("got error %v and %+v, want a restore of old data with 2 edits and a canary", err, p.Expect)
	}
	inOrder(t, p, "record-pods@worker", "release-component@kube-apiserver.hm1", "await-quarantine@hm1", "release-component@kube-controller-manager.hm2",
		"await-nodes@hm1", "restart-pods@worker", "start-canary@hm1", "walk-canary@worker", "end-canary@hm1")
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.BuildMember); ok && len(a.Edits) != 2 {
			t.Errorf("%s does not apply both edits, so its data would differ from the other members'", s.ID)
		}
	}
	c.Quarantine.Incomplete = true
	incomplete, err := plan.Build(w.Facts, d, c)
	if text := fmt.Sprint(incomplete.Warnings); err != nil || !strings.Contains(text, "INCOMPLETE") || strings.Contains(text, "controllers that delete things are suspended") {
		t.Errorf("got error %v and warnings %s, want a warning of an incomplete quarantine", err, text)
	}
	for _, id := range []plan.StepID{"record-pods@hm1", "restart-pods@hm1"} {
		if _, ok := p.Step(id); ok {
			t.Errorf("the plan has step %s, although that host has no affected pods", id)
		}
	}
	var read plan.Plan
	text, err := json.Marshal(p)
	if err = errors.Join(err, json.Unmarshal(text, &read)); err != nil || read.VerifyID() != nil {
		t.Errorf("the plan's ID does not match after a JSON round trip: %v", err)
	}
	c.Quarantine.Prefix = "/prod/"
	prefixed, err := plan.Build(w.Facts, d, c)
	if build, _ := prefixed.Step(prefixed.Expect.BuiltBy); err != nil || build.Action.(action.BuildMember).Prefix != "/prod/" {
		t.Errorf("got %+v, %v; want the edits under the API server's prefix", build.Action, err)
	}
	blocked := c
	blocked.Quarantine.Obstacle = i18n.Verbatim("encrypted")
	if _, err := plan.Build(w.Facts, d, blocked); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("got %v, want a refusal of data that cannot be quarantined", err)
	}
	c.NoCanary = true
	if p, _ := plan.Build(w.Facts, d, c); slices.Contains(p.Checks(), plan.CheckDataPlane) {
		t.Error("the plan has a canary despite NoCanary")
	}
}

func inOrder(t *testing.T, p plan.Plan, ids ...plan.StepID) {
	t.Helper()
	for i := 1; i < len(ids); i++ {
		if !comesAfter(p, ids[i], ids[i-1]) {
			t.Errorf("%s does not wait for %s", ids[i], ids[i-1])
		}
	}
}

func TestRekeyStepOrder(t *testing.T) {
	file := []bundle.File{{Path: "/key"}}
	r := plan.Rekeying{Config: kubeadm(stories.Serving()).Facts.Config, Case: "case", Through: "hm1", Restarts: plan.RestartAll}
	r.Stages = []rotate.Stage{{"hm1": file, "hm2": file}, {"hm1": file, "worker": file}}
	made := func(p plan.Plan, err error) plan.Plan {
		t.Helper()
		if err != nil || slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Optional }) {
			t.Fatalf("got error %v or an optional step, want neither", err)
		}
		return p
	}
	p, had := made(plan.RotateSAKey(r)), map[plan.StepID]plan.Effect{}
	inOrder(t, p, "replace-files@hm2-1", "restart-component@hm1-1", "await-api@hm1-1", "restart-component@hm2-1", "await-api@hm3-1", "replace-files@hm1-2", "await-api@hm3-2", "restart-kubelet@worker")
	for _, s := range p.Steps {
		if had[s.ID] = plan.EffectApplied; s.Action.Kind() == action.KindReplaceFiles && s.Action.Traits().Persists == (s.ID == "replace-files@hm1-1") {
			t.Errorf("%s: Persists = %v, want the opposite", s.ID, s.Action.Traits().Persists)
		}
	}
	inOrder(t, made(plan.Rollback(p, cluster.Facts{}, had, choices())), "take-files-back@worker-2", "await-api@hm1-2", "restart-component@hm2-2", "take-files-back@hm2-1", "await-api@hm3-1")
	inOrder(t, made(plan.NewCA(r)), "replace-files@hm2-1", "stop-member@m3", "start-member@m1", "restart-component@hm2.kube-apiserver", "restart-kubelet@worker", "await-nodes@hm1")
	r.ChecksKubelets = true
	inOrder(t, made(plan.RotateCA(r)), "replace-files@hm2-1", "await-api@hm3-1", "replace-files@worker-2", "restart-kubelet@worker", "restart-component@hm1.kube-scheduler")
	r.SecondHalf = true
	inOrder(t, made(plan.RotateCA(r)), "replace-files@hm2-1", "await-certificates@hm3", "replace-files@worker-2")
}

func TestReleaseRequiresNodeToBeOff(t *testing.T) {
	cfg := kubeadm(stories.Serving()).Facts.Config
	for _, x := range []struct {
		state       nodehealth.State
		gone, fence bool
		want        string
	}{
		{nodehealth.Ready, true, true, "[]"}, {nodehealth.Silent, false, false, "[]"}, {nodehealth.CutOff, true, false, "[]"}, {nodehealth.Unseen, true, false, "[]"},
		{nodehealth.Silent, true, false, "[release-node]"}, {nodehealth.Stopped, true, false, "[prove-idle release-node]"}, {nodehealth.CutOff, true, true, "[await-not-ready run-hook release-node]"},
	} {
		cfg.Hooks.Fence = map[bool][]string{true: {"off"}}[x.fence]
		p, err := plan.Release(cfg, plan.FailedNode{NodeStatus: nodehealth.NodeStatus{Name: "w", State: x.state}, Host: "worker", Through: "hm1", Gone: x.gone}, nil, "case", nil)
		var kinds []action.Kind
		for i, s := range p.Steps {
			if kinds = append(kinds, s.Action.Kind()); s.Optional || s.Action.Traits().Group == "" || len(s.Needs) != min(i, 1) {
				t.Errorf("%s is optional, outside the fencing group, or out of order", s.ID)
			}
		}
		if fmt.Sprint(kinds) != x.want || errors.Is(err, plan.ErrRefused) != (kinds == nil) {
			t.Errorf("%+v: got steps %v and error %v", x, kinds, err)
		}
	}
	back := plan.FailedNode{NodeStatus: nodehealth.NodeStatus{State: nodehealth.Ready, Released: true, Strays: []string{"shop/db"}}, Through: "hm1"}
	if _, err := plan.Return(cfg, back, "case"); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("Return of a node that still runs an old pod: got %v, want ErrRefused", err)
	}
}

func TestReleaseWaitsLongerOnOldKubernetes(t *testing.T) {
	for minor, want := range map[int]bool{0: false, 25: true, 26: false} {
		n := plan.FailedNode{NodeStatus: nodehealth.NodeStatus{Name: "w", State: nodehealth.Silent}, Through: "hm1", Gone: true, Minor: minor}
		p, err := plan.Release(kubeadm(stories.Serving()).Facts.Config, n, nil, "case", nil)
		if err != nil {
			t.Fatal(err)
		}
		if a := p.Steps[0].Action.(action.ReleaseNode); a.SlowDetach != want || strings.Contains(fmt.Sprint(p.Warnings), "six minutes") != want {
			t.Errorf("1.%d: got %+v and %v, want slow detach = %t", minor, a, p.Warnings, want)
		}
	}
}
