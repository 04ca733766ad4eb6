package plan_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// kubeadm adds a control plane of static pods, and a worker, to a world.
func kubeadm(w *stories.World) *stories.World {
	k := &w.Facts.Config.Kubernetes
	k.LoadBalancer = "https://10.0.0.100:6443"
	for i := range w.Facts.Config.Members {
		m := &w.Facts.Config.Members[i]
		m.Run = cluster.Supervisor{StaticPod: "/etc/kubernetes/manifests/etcd.yaml"}
		pod := func(r cluster.Role) cluster.Component {
			return cluster.Component{StaticPod: "/etc/kubernetes/manifests/" + string(r) + ".yaml"}
		}
		k.Nodes = append(k.Nodes, cluster.Node{Host: m.Host, Kubeconfig: "/etc/kubernetes/admin.conf", API: fmt.Sprintf("https://10.0.0.%d:6443", i+1),
			APIServer: pod(cluster.RoleAPIServer), ControllerManager: pod(cluster.RoleControllerManager), Scheduler: pod(cluster.RoleScheduler)})
	}
	k.Nodes = append(k.Nodes, cluster.Node{Host: "worker"})
	w.Facts.Config.Hosts = append(w.Facts.Config.Hosts, cluster.Host{Name: "worker", Via: cluster.ViaSSH, Address: "w"})
	w.Facts.Hosts = append(w.Facts.Hosts, cluster.HostFacts{Name: "worker", Reached: w.Facts.Hosts[0].Reached})
	return w
}

func kubePlan(t *testing.T, w *stories.World) plan.Plan {
	t.Helper()
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestControlPlaneWithoutKubelet(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	n := &w.Facts.Config.Kubernetes.Nodes[0]
	n.Kubelet, w.Facts.Config.Members[0].Run = cluster.NoKubelet, cluster.Supervisor{Systemd: "etcd"}
	p := kubePlan(t, w)
	for kind, want := range map[action.Kind]bool{action.KindDisableComponent: true, action.KindRestartKubelet: false} {
		if got := slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Host == n.Host && s.Action.Kind() == kind }); got != want {
			t.Errorf("%s is planned: %v, want %v", kind, got, want)
		}
	}
	if slices.Contains(p.Expect.Nodes, n.NodeName()) {
		t.Errorf("expects the nodes %q, want them without %s", p.Expect.Nodes, n.NodeName())
	}
}

// comesAfter reports whether a step depends on another, directly or indirectly.
func comesAfter(p plan.Plan, later, earlier plan.StepID) bool {
	s, ok := p.Step(later)
	if !ok {
		return false
	}
	return slices.ContainsFunc(s.Needs, func(n plan.StepID) bool { return n == earlier || comesAfter(p, n, earlier) })
}

// The steps follow the safe restore order in docs/design/recovery.md.
func TestControlPlaneRebuildOrder(t *testing.T) {
	p := kubePlan(t, kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3")))
	ids := func(prefix string) []plan.StepID {
		var out []plan.StepID
		for _, s := range p.Steps {
			if strings.HasPrefix(string(s.ID), prefix) {
				out = append(out, s.ID)
			}
		}
		if len(out) == 0 {
			t.Fatalf("no step %s", prefix)
		}
		return out
	}
	order := func(earlier, later string) {
		t.Helper()
		for _, e := range ids(earlier) {
			for _, l := range ids(later) {
				if !comesAfter(p, l, e) {
					t.Errorf("%s does not wait for %s", l, e)
				}
			}
		}
	}
	order("fence-component@kube-apiserver", "salvage")
	order("fence-component@kube-apiserver", "restart-kubelet")
	order("stop-member", "salvage")
	order("build-member", "set-aside")
	order("put-in-place", "start-member")
	order("start-member", "canary")
	order("start-member@m1", "release-component")
	order("canary", "await-api")
	order("fence-component", "release-component")
	order("await-api@hm1", "release-component@kube-apiserver.hm2")
	order("await-api@hm1", "release-component@kube-controller-manager")
	order("await-api@hm1", "release-component@kube-scheduler")
	order("release-component", "restart-kubelet@worker")
	for _, id := range ids("restart-kubelet") {
		if held := strings.HasSuffix(string(id), "-pods"); held != comesAfter(p, id, "await-nodes@hm1") || held == comesAfter(p, "await-nodes@hm1", id) {
			t.Errorf("%s is on the wrong side of the wait for nodes", id)
		}
	}
	order("release-component", "await-balancer")
	if n := len(ids("fence-component")); n != 9 {
		t.Errorf("%d components are disabled, want 9", n)
	}
	always, held := 0, 0
	for _, id := range ids("restart-kubelet") {
		if s, _ := p.Step(id); s.Action == action.Action(action.RestartKubelet{OnlyIfPodsStuck: true}) && s.Optional {
			held++
		} else if s.Action == action.Action(action.RestartKubelet{}) {
			always++
		}
	}
	if always != 4 || held != 4 {
		t.Errorf("got %d kubelet restarts and %d restarts for stuck pods, want 4 of each", always, held)
	}
	if a, _ := p.Step("await-api@hm1"); a.Action != (action.AwaitAPI{Canary: "case-1"}) {
		t.Errorf("the first API server gets no test write: %+v", a.Action)
	}
	if len(p.Expect.APIServers) != 3 || len(p.Expect.Nodes) != 4 {
		t.Errorf("the plan expects %v and %v, want 3 API servers and 4 nodes", p.Expect.APIServers, p.Expect.Nodes)
	}
}

// Only the API server on the host of the replaced member is disabled.
func TestLiveQuorumKeepsItsAPIServers(t *testing.T) {
	p := kubePlan(t, kubeadm(stories.Serving().Gone("m2")))
	for _, s := range p.Steps {
		if _, ok := s.Action.(action.DisableComponent); ok && s.Host != "hm2" {
			t.Errorf("%s disables a component on a healthy host", s.ID)
		}
	}
	if !comesAfter(p, "start-member@m2", "fence-component@kube-apiserver.hm2") {
		t.Error("the kubelet of hm2 would wait for an API server that hangs")
	}
	if !comesAfter(p, "release-component@kube-apiserver.hm2", "promote-learner@m2") {
		t.Error("the API server is enabled before its member is promoted")
	}
}

// No step runs on a dead host.
func TestDeadHostIsLeftOut(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2").Unreached("m3").GivenUp("m3"))
	p := kubePlan(t, w)
	for _, s := range p.Steps {
		if s.Host == "hm3" {
			t.Errorf("%s is planned on a dead host", s.ID)
		}
	}
	if len(p.Expect.APIServers) != 2 || slices.Contains(p.Expect.Nodes, "hm3") {
		t.Errorf("the plan expects %v and %v, want 2 API servers and no hm3", p.Expect.APIServers, p.Expect.Nodes)
	}
	var warned []string
	for _, w := range p.Warnings {
		warned = append(warned, w.Key)
	}
	for _, want := range []string{"warning.left-out", "warning.even"} {
		if !slices.Contains(warned, want) {
			t.Errorf("no %s among %v", want, warned)
		}
	}
}

// The test breaks a valid plan in each way that Check detects.
func TestUnsafeControlPlanePlansAreRefused(t *testing.T) {
	good := kubePlan(t, kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3")))
	for name, breakIt := range map[string]func(*plan.Plan){
		"an API server keeps running": func(p *plan.Plan) {
			p.Steps = slices.DeleteFunc(p.Steps, func(s plan.Step) bool { return s.ID == "fence-component@kube-apiserver.hm2" })
			for i := range p.Steps {
				p.Steps[i].Needs = slices.DeleteFunc(p.Steps[i].Needs, func(n plan.StepID) bool { return n == "fence-component@kube-apiserver.hm2" })
			}
		},
		"a member of a quorum is stopped first": func(p *plan.Plan) { p.Scenario = diagnose.Healthy },
		"enabled before the controllers stop":   func(p *plan.Plan) { setNeeds(p, "release-component@kube-apiserver.hm1", "start-member@m3") },
		"never enabled": func(p *plan.Plan) {
			p.Steps = slices.DeleteFunc(p.Steps, func(s plan.Step) bool { return s.ID == "release-component@kube-scheduler.hm3" })
			for i := range p.Steps {
				p.Steps[i].Needs = slices.DeleteFunc(p.Steps[i].Needs, func(n plan.StepID) bool { return n == "release-component@kube-scheduler.hm3" })
			}
		},
		"controllers before an API": func(p *plan.Plan) { setNeeds(p, "release-component@kube-controller-manager.hm1", "canary@m1") },
	} {
		b, err := json.Marshal(good)
		if err != nil {
			t.Fatal(err)
		}
		var p plan.Plan
		if err := json.Unmarshal(b, &p); err != nil {
			t.Fatal(err)
		}
		if err := p.Check(); err != nil {
			t.Fatalf("the plan is refused before it is broken: %v", err)
		}
		breakIt(&p)
		if err := p.Check(); err == nil {
			t.Errorf("%s: Check passed, want an error", name)
		}
	}
}

func setNeeds(p *plan.Plan, id plan.StepID, want ...plan.StepID) {
	for i := range p.Steps {
		if p.Steps[i].ID == id {
			p.Steps[i].Needs = want
		}
	}
}

// No API server runs while the old files are restored.
func TestRollbackDisablesAPIServers(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	p := kubePlan(t, w)
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied}, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	if !comesAfter(back, "stop-member@m1", "fence-component@kube-apiserver.hm3") || !comesAfter(back, "release-component@kube-apiserver.hm1", "put-in-place@m1") {
		t.Error("the API servers are not disabled first, or not enabled last")
	}
}

// An earlier attempt was interrupted before its last step.
func TestLeftoverLearnerIsPromoted(t *testing.T) {
	w := stories.Serving()
	w.Member("m3").Live.Value.Learner = true
	for _, n := range []string{"m1", "m2", "m3"} {
		list := slices.Clone(w.Member(n).Live.Value.Members.Value)
		for i := range list {
			list[i].Learner = list[i].Name == "m3"
		}
		w.Member(n).Live.Value.Members.Value = list
	}
	p := kubePlan(t, w)
	var got []string
	for _, s := range p.Steps {
		got = append(got, string(s.ID))
	}
	if want := "promote-learner@m3 await-quorum@m1 canary@m1"; strings.Join(got, " ") != want {
		t.Errorf("steps %v, want %s", got, want)
	}
}

// Otherwise kubeadm's first member would bootstrap a separate cluster if it ever lost its disk.
func TestARebuildCorrectsManifests(t *testing.T) {
	p := kubePlan(t, kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3")))
	for _, m := range p.Config.Members {
		s, _ := p.Step(plan.StepID("start-member@" + m.Name))
		if a, ok := s.Action.(action.StartMember); !ok || a.InitialCluster != cluster.InitialCluster(p.Config.Members) {
			t.Errorf("%s is started with %+v, want the full initial cluster", m.Name, s.Action)
		}
	}
}

// A stopped kubelet does not block a recovery, but a failed or masked one does.
func TestStoppedKubeletDoesNotBlockRecovery(t *testing.T) {
	for state, want := range map[string]diagnose.Scenario{"inactive loaded": diagnose.Stopped, "failed loaded": diagnose.Blocked, "inactive masked": diagnose.Blocked} {
		w := stories.HealthyControlPlane().Dead("m1", "m2", "m3")
		for _, m := range []string{"m1", "m2", "m3"} {
			k := &w.Kube(m).Kubelet.Value
			k.Active, k.Load, _ = strings.Cut(state, " ")
			k.Process, k.Answers = cluster.Is(false), cluster.Is(false)
		}
		if got := diagnose.Diagnose(w.Facts).Scenario; got != want {
			t.Errorf("%s: got %s, want %s", state, got, want)
		}
	}
}

// Without etcd, an API server becomes unready, then hangs, and then exits. The plan stays valid.
func TestSymptomsDoNotMakeAPlanStale(t *testing.T) {
	fingerprint := func(health cluster.APIHealth) string {
		w := stories.HealthyControlPlane().NoQuorum("m1").Gone("m2", "m3")
		w.API("m1").Ready = cluster.Is(health)
		return diagnose.Diagnose(w.Facts).Fingerprint()
	}
	if a, b := fingerprint(cluster.APIHealth{OK: true, Status: 200, Passed: 40}), fingerprint(cluster.APIHealth{Status: 500, Failed: []string{"etcd"}}); a != b {
		t.Errorf("the plan is stale as soon as the API server notices: %s, %s", a, b)
	}
}

// The member's files look intact, but its data differs from its peers'.
func TestCorruptMemberIsReplaced(t *testing.T) {
	w := stories.HealthyControlPlane().Dead("m3").Logged("m3", "etcd", cluster.CauseCorrupt, 3)
	p := kubePlan(t, w)
	if _, ok := p.Step("promote-learner@m3"); !ok {
		t.Errorf("m3 is not replaced: %+v", p.Steps)
	}
	if s, ok := p.Step("start-member@m3"); !ok || !comesAfter(p, s.ID, "set-aside@m3") {
		t.Error("m3 is started on the data that failed the corruption check")
	}
}

// The host died after the run. Its member and API server are left out, with warnings.
func TestRollbackSkipsDeadHost(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	p := kubePlan(t, w)
	w.Unreached("m3")
	effects := map[plan.StepID]plan.Effect{"stop-member@m1": plan.EffectApplied, "set-aside@m1": plan.EffectApplied, "set-aside@m2": plan.EffectNothingThere, "set-aside@m3": plan.EffectApplied}
	back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range back.Steps {
		if s.Host == "hm3" {
			t.Errorf("%s is planned on a dead host", s.ID)
		}
	}
	if _, ok := back.Step("put-in-place@m1"); !ok {
		t.Error("the files of m1 are not restored")
	}
	if !warns(back, "warning.undo-left-out") || !warns(back, "warning.api-unreached") {
		t.Errorf("got warnings %v, want undo-left-out and api-unreached", back.Warnings)
	}
	w.Unreached("m1", "m2")
	if _, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "case-2"}); err == nil {
		t.Error("got a rollback although no host is reachable, want an error")
	}
}

// The host was already dead before the recovery.
func TestRollbackSkipsUnaffectedHosts(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2").Unreached("m3").GivenUp("m3"))
	p := kubePlan(t, w)
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"set-aside@m1": plan.EffectApplied}, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range back.Steps {
		if s.Host == "hm3" {
			t.Errorf("%s is planned on a host that was dead before", s.ID)
		}
	}
}

func warns(p plan.Plan, key string) bool {
	for _, w := range p.Warnings {
		if w.Key == key {
			return true
		}
	}
	return false
}

// A crashing static pod is not running between two crashes, and only the rollback can enable its
// manifest again. A member that had no data stays stopped, because it would bootstrap an empty
// cluster.
func TestRollbackStartsCrashingStaticPods(t *testing.T) {
	w := kubeadm(stories.Serving().Dead("m1", "m2").Gone("m3"))
	w.Damaged("m2", cluster.DamageDB)
	p := kubePlan(t, w)
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{
		"stop-member@m1": plan.EffectApplied, "set-aside@m1": plan.EffectApplied,
		"stop-member@m2": plan.EffectApplied, "set-aside@m2": plan.EffectApplied,
		"stop-member@m3": plan.EffectApplied, "set-aside@m3": plan.EffectNothingThere,
	}, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[plan.StepID]bool{"start-member@m1": true, "start-member@m2": true, "start-member@m3": false} {
		if s, ok := back.Step(id); ok != want || (ok && !s.Optional) {
			t.Errorf("%s: planned %v, want %v; optional %v", id, ok, want, s.Optional)
		}
	}
	if s, _ := back.Step("start-member@m2"); s.Action.(action.StartMember).Original != p.Case {
		t.Errorf("the manifest of m2 is not restored: %+v", s.Action)
	}
	if !comesAfter(back, "start-member@m2", "start-member@m1") || !comesAfter(back, "start-member@m1", "put-in-place@m1") {
		t.Error("members are not started one at a time after their files are restored")
	}
	if s, _ := back.Step("release-component@kube-apiserver.hm3"); !s.Optional || !comesAfter(back, s.ID, "start-member@m2") {
		t.Errorf("an API server is enabled too early, or its step is not optional: %+v", s)
	}
	if !warns(back, "warning.undo-no-data") {
		t.Errorf("no warning says that m3 stays stopped: %v", back.Warnings)
	}
	back, err = plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{
		"stop-member@m2": plan.EffectApplied, "set-aside@m2": plan.EffectEmpty}, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	_, starts := back.Step("start-member@m2")
	if _, puts := back.Step("put-in-place@m2"); starts || !puts || !warns(back, "warning.undo-no-data") {
		t.Errorf("empty data dir: got started %v, restored %v, warnings %v; want false, true and undo-no-data", starts, puts, back.Warnings)
	}
}

// A unit that was down before the recovery stays down.
func TestRollbackStartsUnits(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2").Gone("m3")
	w.Damaged("m2", cluster.DamageDB)
	for i := range w.Facts.Config.Members {
		w.Facts.Config.Members[i].Run = cluster.Supervisor{Systemd: "etcd.service"}
	}
	p := kubePlan(t, w)
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{
		"stop-member@m1": plan.EffectApplied, "set-aside@m1": plan.EffectApplied,
		"stop-member@m2": plan.EffectNothingThere, "set-aside@m2": plan.EffectApplied,
	}, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[plan.StepID]bool{"start-member@m1": true, "start-member@m2": false, "start-member@m3": false,
		"stop-member@m1-loose": false, "stop-member@m2-loose": true, "stop-member@m3-loose": true} {
		if s, ok := back.Step(id); ok != want || (ok && !s.Optional) {
			t.Errorf("%s: planned %v, want %v", id, ok, want)
		}
	}
	if !comesAfter(back, "stop-member@m2-loose", "put-in-place@m2") {
		t.Error("a unit is enabled before its files are restored")
	}
}

// The replacement of one member has only just begun. The rollback does not stop or disable anything
// on the other hosts.
func TestRollbackLeavesServingMembersAlone(t *testing.T) {
	w := kubeadm(stories.Serving().Gone("m3"))
	p := kubePlan(t, w)
	if _, ok := p.Step("remove-member@m3"); !ok {
		t.Fatalf("no member is replaced: %+v", p.Steps)
	}
	back, err := plan.Rollback(p, w.Facts, map[plan.StepID]plan.Effect{"fence-component@kube-apiserver.hm3": plan.EffectApplied, "stop-member@m3": plan.EffectApplied},
		plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range back.Steps {
		if s.Host != "hm3" {
			t.Errorf("%s runs on %s, want hm3", s.ID, s.Host)
		}
	}
	if _, ok := back.Step("release-component@kube-apiserver.hm3"); !ok {
		t.Error("the API server stays disabled")
	}
}

// A control plane kubelet is restarted before it starts a member, or else before the workers'
// kubelets.
func TestControlPlaneKubeletsRestartFirst(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	w.Facts.Config.Members[1].Run = cluster.Supervisor{Systemd: "etcd"}
	inOrder(t, kubePlan(t, w), "restart-kubelet@hm1", "start-member@m1", "await-api@hm1", "restart-kubelet@hm2", "restart-kubelet@worker")
}

// A rebuilt member has its data, so it needs no initial cluster.
func TestUneditableManifestGetsNoInitialCluster(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	w.Member("m2").Start = cluster.Is(cluster.NextStart{Refuses: "its command sets a variable"})
	for id, want := range map[plan.StepID]bool{"start-member@m1": true, "start-member@m2": false} {
		if s, _ := kubePlan(t, w).Step(id); (s.Action.(action.StartMember).InitialCluster != "") != want {
			t.Errorf("%s: got %+v, want an initial cluster: %t", id, s.Action, want)
		}
	}
}
