package plan_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestRenewalRestartsListedComponentsAndWaitsForQuorum(t *testing.T) {
	cfg, tasks := renewalFixture()
	cfg.Members = []cluster.Member{{Name: "m1", Host: "cp-1"}, {Name: "m2", Host: "cp-2"}, {Name: "m3", Host: "cp-3"}}
	tasks[0].Restart = []string{"etcd", "kube-apiserver"}
	for _, how := range []plan.RestartMode{plan.RestartRolling, plan.RestartAll} {
		p, err := plan.RenewCertificates(cfg, tasks, allHosts(), how, "case-1")
		if err != nil {
			t.Fatal(err)
		}
		for id, want := range map[plan.StepID]bool{"stop-member@m1": true, "stop-member@m2": false, "await-api@cp-1": true,
			"restart-kubelet@cp-1": how == plan.RestartAll, "restart-component@kube-scheduler.worker-1": false} {
			if _, got := p.Step(id); got != want {
				t.Errorf("restarts %d: %s is planned: %v, want %v", how, id, got, want)
			}
		}
		quorum, _ := p.Step("await-quorum@m1")
		nodes, _ := p.Step("await-nodes@cp-1")
		if a, _ := nodes.Action.(action.AwaitNodes); a.APIServers != 3 || quorum.Action != (action.AwaitQuorum{Member: "m1", Voters: 2}) {
			t.Errorf("restarts %d: got %+v and %+v, want 2 voters and 3 API servers", how, quorum.Action, a)
		}
		if slices.Contains(dependencies(p, "restart-kubelet@cp-1"), "await-api@cp-1") {
			t.Error("the kubelet restart waits for the API server, although the kubelet does that itself")
		}
		back, err := plan.Rollback(p, cluster.Facts{}, map[plan.StepID]plan.Effect{p.Steps[0].ID: plan.EffectApplied}, choices())
		if err != nil || !warns(back, "warning.undo-certificates") {
			t.Errorf("the rollback has warnings %v and error %v, want undo-certificates", back.Warnings, err)
		}
	}
}

func TestAPIOutageWarnings(t *testing.T) {
	lost := func() *stories.World { return stories.Serving().NoQuorum("m1").Gone("m2", "m3") }
	if warns(kubePlan(t, lost()), "warning.api-down") || !warns(kubePlan(t, kubeadm(lost())), "warning.api-down") {
		t.Error("want an api-down warning for a rebuild with API servers, and none without")
	}
	unit, bare := kubeadm(stories.Serving().Gone("m3")), kubeadm(stories.Serving().Gone("m3"))
	unit.Facts.Config.Members[2].Run = cluster.Supervisor{Systemd: "etcd"}
	bare.Facts.Config.Kubernetes.Nodes[2].APIServer = cluster.Component{}
	if warns(kubePlan(t, unit), "warning.api-quiet") || warns(kubePlan(t, bare), "warning.api-quiet") {
		t.Error("an API server is disabled although no kubelet would wait for it")
	}
	several, only := kubeadm(stories.Serving().Gone("m3")), kubeadm(stories.Serving().Gone("m3"))
	for i := range 2 {
		only.Facts.Config.Kubernetes.Nodes[i].APIServer = cluster.Component{}
	}
	if !warns(kubePlan(t, several), "warning.api-quiet") || warns(kubePlan(t, only), "warning.api-quiet") {
		t.Error("want the promise that other API servers keep serving only if there are others")
	}
}
