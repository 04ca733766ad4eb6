package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// rekeying returns a change that writes a file on hm1 twice, in a control plane with that many API
// servers.
func rekeying(servers int) plan.Rekeying {
	file := []bundle.File{{Path: "/key"}}
	r := plan.Rekeying{Config: kubeadm(stories.Serving()).Facts.Config, Case: "case", Through: "hm1", Restarts: plan.RestartAll}
	r.Config.Kubernetes.Nodes, r.Stages = r.Config.Kubernetes.Nodes[:servers], []rotate.Stage{{"hm1": file}, {"hm1": file}}
	return r
}

func TestRotationWaitsForAllAPIServersAndWarnsIfOnlyOne(t *testing.T) {
	for servers, want := range map[int]int{1: 1, 2: 0, 3: 0} {
		p, err := plan.RotateSAKey(rekeying(servers))
		if err != nil {
			t.Fatal(err)
		}
		said := slices.DeleteFunc(p.Warnings, func(w i18n.Text) bool { return w.Key != "warning.one-api-server" })
		if last := p.Steps[len(p.Steps)-1].Action.(action.AwaitNodes); len(said) != want || last.APIServers != servers || strings.Count(order(p, nil), "replace-files") != 2 {
			t.Errorf("%d API servers: got warnings %v and steps %s, want %d warnings", servers, said, order(p, nil), want)
		}
	}
}

func TestAPIServersRestartOnlyForKubeletCA(t *testing.T) {
	for _, c := range []struct{ checks, completes, want bool }{{true, false, true}, {false, false, false}, {true, true, false}} {
		r := rekeying(3)
		r.ChecksKubelets, r.SecondHalf = c.checks, c.completes
		if got := order(plan.RotateCA(r)); strings.Contains(got, "restart-component@hm1-1") != c.want {
			t.Errorf("%+v: got steps %s", c, got)
		}
	}
}

func TestRekeyRollback(t *testing.T) {
	r := rekeying(3)
	p, _ := plan.NewCA(r)
	inOrder(t, p, "start-member@m3", "await-quorum@m1", "restart-component@hm1.kube-apiserver")
	if back := fullRollback(t, p); strings.Contains(order(back, nil), "restart-") || !warns(back, "warning.undo-certificates") {
		t.Errorf("the rollback restarts components with certificates that may have expired, or does not warn: %s", order(back, nil))
	}
	r.Edits = quarantine.HoldEvictions("case", stories.Serving().Facts.At)
	p, _ = plan.RotateCA(r)
	back := fullRollback(t, p)
	inOrder(t, back, "take-files-back@hm1-1", "restart-component@hm2.kube-scheduler", back.Steps[len(back.Steps)-1].ID)
	if last := back.Steps[len(back.Steps)-1].ID; !strings.HasSuffix(string(last), "@trust") || warns(back, "warning.undo-certificates") {
		t.Errorf("got steps %s and warnings %v, want the trust edit last and no certificate warning", order(back, nil), back.Warnings)
	}
	only, err := plan.Rollback(p, stories.Serving().Facts, map[plan.StepID]plan.Effect{"edit-objects@trust": plan.EffectApplied}, choices())
	if len(only.Steps) != 1 {
		t.Errorf("no file was changed: got %s, want one step", order(only, err))
	}
}

// kube-vip reads its kubeconfig only at startup, and one instance must hold the virtual IP throughout.
func TestChangesOfTheCARestartKubeVIPOneHostAtATime(t *testing.T) {
	restarts := []plan.StepID{"restart-unit@kube-vip.hm1", "await-program@kube-vip.hm1", "restart-unit@kube-vip.hm3", "await-program@kube-vip.hm3"}
	r := rekeying(3)
	r.KubeVIP = []string{"hm1", "hm3"}
	second := r
	second.SecondHalf = true
	planned := func(p plan.Plan, err error) plan.Plan {
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for name, c := range map[string]struct {
		plan     plan.Plan
		lastFile plan.StepID
	}{
		"prepare":  {planned(plan.RotateCA(r)), "replace-files@hm1-2"},
		"complete": {planned(plan.RotateCA(second)), "replace-files@hm1-2"},
		"rollback": {fullRollback(t, planned(plan.RotateCA(r))), "take-files-back@hm1-1"},
		"new CA":   {planned(plan.NewCA(r)), "replace-files@hm1-1"},
	} {
		t.Run(name, func(t *testing.T) {
			inOrder(t, c.plan, append([]plan.StepID{c.lastFile}, restarts...)...)
			s, _ := c.plan.Step(restarts[2])
			if a, _ := s.Action.(action.RestartUnit); s.Host != "hm3" || a.Unit != "kubelet.service" || !slices.Equal(a.Pods, []string{"kube-vip"}) {
				t.Errorf("got %+v, want a restart of only that pod on hm3", s)
			}
			if steps := order(c.plan, nil); strings.Contains(steps, "kube-vip.hm2") {
				t.Errorf("hm2 has no kube-vip, but the steps are %s", steps)
			}
		})
	}
	r.Restarts = plan.RestartNone
	if p := planned(plan.NewCA(r)); strings.Contains(order(p, nil), "kube-vip") || !strings.Contains(fmt.Sprint(p.Warnings), "restart it on hm1, hm3") {
		t.Errorf("without restarts: got steps %s and warnings %v, want only a warning", order(p, nil), p.Warnings)
	}
}
