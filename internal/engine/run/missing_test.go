package run

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// rebuild returns a runner whose plan rebuilds etcd from m1, on three control plane hosts and two
// workers.
func rebuild(t *testing.T) *Runner {
	t.Helper()
	w := stories.Serving().NoQuorum("m1").Gone("m2", "m3")
	c := &w.Facts.Config
	for i, m := range c.Members {
		c.Members[i].Run = cluster.Supervisor{StaticPod: "/etc/kubernetes/manifests/etcd.yaml"}
		pod := cluster.Component{StaticPod: "/etc/kubernetes/manifests/pod.yaml"}
		c.Kubernetes.Nodes = append(c.Kubernetes.Nodes, cluster.Node{Host: m.Host, API: "https://" + m.Host, Kubeconfig: "/admin.conf", APIServer: pod, Scheduler: pod})
	}
	for _, name := range []string{"w1", "w2"} {
		c.Kubernetes.Nodes = append(c.Kubernetes.Nodes, cluster.Node{Host: name})
		c.Hosts = append(c.Hosts, cluster.Host{Name: name})
		w.Facts.Hosts = append(w.Facts.Hosts, cluster.HostFacts{Name: name, Reached: w.Facts.Hosts[0].Reached})
	}
	c.Kubernetes.LoadBalancer = "https://lb"
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), plan.Choices{Case: "case-1", Token: "token-1"})
	if err != nil {
		t.Fatal(err)
	}
	return &Runner{schedule: schedule{plan: p, unreachable: map[string]error{}, skipped: map[plan.StepID]error{}}}
}

func (r *Runner) get(t *testing.T, id plan.StepID) plan.Step {
	t.Helper()
	s, ok := r.plan.Step(id)
	if !ok {
		t.Fatalf("there is no step %s", id)
	}
	return s
}

var errTest = errors.New("no route to host")

// A dead worker does not prevent a new run, but a dead control plane host does.
func TestHasOnlyMinorSteps(t *testing.T) {
	r := rebuild(t)
	for host, want := range map[string]bool{"w1": true, "w2": true, "hm1": false, "hm3": false} {
		if got := r.hasOnlyMinorSteps(host); got != want {
			t.Errorf("%s: got %v, want %v", host, got, want)
		}
	}
}

// Three things are missing: hm1, which all steps go through, one worker, and one more API server.
func TestWaitsAreAdaptedToRemainingHosts(t *testing.T) {
	r := rebuild(t)
	for _, id := range []plan.StepID{"await-quorum@m1", "canary@m1", "await-nodes@hm1", "await-api@hm2"} {
		if s := r.get(t, id); r.adapted(s).Host != s.Host || r.adapted(s).Optional != s.Optional {
			t.Errorf("%s is changed although nothing is missing", id)
		}
	}
	r.unreachable["hm1"], r.unreachable["w1"] = errTest, errTest
	r.skipped["await-api@hm3"] = errTest
	if s := r.adapted(r.get(t, "await-quorum@m1")); s.Host != "hm2" || s.Action != action.Action(action.AwaitQuorum{Member: "m2", Voters: 2}) {
		t.Errorf("quorum: %+v", s)
	}
	s := r.adapted(r.get(t, "canary@m1"))
	if c, ok := s.Action.(action.Canary); !ok || s.Host != "hm2" || c.Through != "m2" || !slices.Equal(c.Members, []string{"m2", "m3"}) {
		t.Errorf("canary: %+v", s)
	}
	s = r.adapted(r.get(t, "await-nodes@hm1"))
	if a, ok := s.Action.(action.AwaitNodes); !ok || s.Host != "hm2" || a.APIServers != 1 || !slices.Equal(a.URLs, []string{"https://hm2"}) || !slices.Equal(a.Nodes, []string{"hm2", "hm3", "w2"}) || !s.Optional {
		t.Errorf("nodes: %+v", s)
	}
	s = r.adapted(r.get(t, "await-balancer@load-balancer"))
	if a, ok := s.Action.(action.AwaitBalancer); !ok || s.Host != "hm2" || !slices.Equal(a.APIServers, []string{"https://hm2"}) {
		t.Errorf("load balancer: %+v", s)
	}
	if s := r.adapted(r.get(t, "await-api@hm2")); s.Action != action.Action(action.AwaitAPI{Canary: "case-1"}) {
		t.Errorf("the first API server that remains gets no test write: %+v", s)
	}
}

// Each step is tested with an unreachable host, and with a failure on a reachable one.
func TestMayGoOnWithout(t *testing.T) {
	all := map[plan.StepID]bool{"stop-member@m1": true, "stop-member@m2": true, "stop-member@m3": true}
	for id, want := range map[plan.StepID][2]string{
		"fence-component@kube-apiserver.hm2":   {"", "failed"},
		"stop-member@m2":                       {"", "failed"},
		"build-member@m2":                      {"", "failed"},
		"put-in-place@m2":                      {"", "failed"},
		"start-member@m2":                      {"", ""},
		"release-component@kube-apiserver.hm2": {"", ""},
		"await-api@hm2":                        {"", ""},
		"restart-kubelet@hm2":                  {"", ""},
		"salvage@m1":                           {"cannot do without", "failed"},
		"release-component@kube-apiserver.hm1": {"", ""},
		"await-nodes@hm1":                      {"", ""},
		"await-balancer@load-balancer":         {"", ""},
	} {
		r := rebuild(t)
		s := r.get(t, id)
		failed := r.checkSkippable(s, all, errors.New("failed"))
		r.unreachable[s.Host] = errTest
		for i, err := range []error{r.checkSkippable(s, all, r.checkAttemptable(s)), failed} {
			if (err == nil) != (want[i] == "") || (err != nil && !strings.Contains(err.Error(), want[i])) {
				t.Errorf("%s, case %d: got %v, want %q", id, i, err, want[i])
			}
		}
	}
	r := rebuild(t)
	r.skipped["start-member@m3"] = errTest
	if err := r.checkSkippable(r.get(t, "start-member@m2"), all, errTest); err == nil || !strings.Contains(err.Error(), "only 1 of 3") {
		t.Errorf("got %v, want an error about the lost quorum", err)
	}
	r = rebuild(t)
	r.unreachable["hm1"] = errTest
	if s := r.get(t, "copy-files@hm2-image"); r.checkSkippable(s, all, r.checkAttemptable(s)) == nil {
		t.Error("the run continues without a copy from an unreachable host")
	}
}

// The run waits for the nodes and the load balancer only as long as an API server may still come up.
func TestAPIWaitsAreSkippedWithoutAPIServer(t *testing.T) {
	r := rebuild(t)
	for i, id := range []plan.StepID{"await-api@hm1", "await-api@hm2", "await-api@hm3"} {
		for _, wait := range []plan.StepID{"await-nodes@hm1", "await-balancer@load-balancer"} {
			if err := r.checkAttemptable(r.adapted(r.get(t, wait))); err != nil {
				t.Errorf("with %d API servers missing: %v", i, err)
			}
		}
		r.skipped[id] = errTest
	}
	for _, wait := range []plan.StepID{"await-nodes@hm1", "await-balancer@load-balancer"} {
		if s := r.adapted(r.get(t, wait)); r.checkAttemptable(s) == nil || r.checkSkippable(s, nil, r.checkAttemptable(s)) != nil {
			t.Errorf("%s: blocked %v", wait, r.checkAttemptable(s))
		}
	}
}

func TestNoAPIServerIsWaitedForWithoutItsMember(t *testing.T) {
	r := rebuild(t)
	r.skipped[r.get(t, "start-member@m1").ID] = errTest
	if own, other := r.checkAttemptable(r.get(t, "await-api@hm1")), r.checkAttemptable(r.get(t, "await-api@hm2")); own == nil || other != nil {
		t.Errorf("got %v on the member's host and %v on another, want only the first blocked", own, other)
	}
	if first := r.remaining().FirstAPIHost; first != "hm2" {
		t.Errorf("the write is tried on %q, want hm2", first)
	}
}

// The members that were not seen to stop must not form a quorum of the old cluster.
func TestUnstoppedMembersMustNotFormQuorum(t *testing.T) {
	r := rebuild(t)
	r.unreachable["hm3"] = errTest
	r.plan.Config.Members = append(slices.Clone(r.plan.Config.Members), cluster.Member{Name: "m4", Host: "hm4"})
	s := r.get(t, "stop-member@m3")
	if err := r.checkSkippable(s, nil, r.checkAttemptable(s)); err != nil {
		t.Errorf("two of four: %v", err)
	}
	r.plan.Config.Members = append(r.plan.Config.Members, cluster.Member{Name: "m5", Host: "hm5"})
	if err := r.checkSkippable(s, nil, r.checkAttemptable(s)); err == nil || !strings.Contains(err.Error(), "m3, m4, m5") {
		t.Errorf("three of five: %v", err)
	}
}

// Stopped members and disabled components are rechecked until the plan itself starts them.
func TestNeedNotStayDown(t *testing.T) {
	r := rebuild(t)
	stop, fence := r.get(t, "stop-member@m1"), r.get(t, "fence-component@kube-apiserver.hm1")
	none := map[plan.StepID]bool{}
	for _, s := range []plan.Step{stop, fence} {
		if r.needNotStayDown(s, none, none) {
			t.Errorf("%s is not rechecked", s.ID)
		}
	}
	for id, of := range map[plan.StepID]plan.Step{"start-member@m1": stop, "release-component@kube-apiserver.hm1": fence} {
		if !r.needNotStayDown(of, map[plan.StepID]bool{id: true}, none) {
			t.Errorf("%s is rechecked although %s began", of.ID, id)
		}
	}
	if r.needNotStayDown(stop, map[plan.StepID]bool{"start-member@m2": true}, none) || r.needNotStayDown(fence, map[plan.StepID]bool{"release-component@kube-apiserver.hm2": true}, none) {
		t.Error("a start on another host ends the recheck")
	}
	if !r.needNotStayDown(stop, none, map[plan.StepID]bool{"put-in-place@m1": true}) {
		t.Error("a member that runs on its new files is stopped again")
	}
	if !r.needNotStayDown(r.get(t, "salvage@m1"), none, none) {
		t.Error("a salvage is rechecked")
	}
	if got := r.readerAfter(stop.ID, map[plan.StepID]bool{"salvage@m1": true}); got != "salvage@m1" {
		t.Errorf("readAfter = %q, want salvage@m1", got)
	}
}

// If a process is started again, only the waits for that process are repeated.
func TestWaitsRepeatAfterRestart(t *testing.T) {
	r := rebuild(t)
	for start, want := range map[plan.StepID][]plan.StepID{
		"start-member@m2":                      {"await-quorum@m1"},
		"release-component@kube-apiserver.hm2": {"await-api@hm2"},
		"release-component@kube-scheduler.hm2": nil,
	} {
		var got []plan.StepID
		for _, x := range r.plan.Steps {
			if waitsFor(x, r.get(t, start)) {
				got = append(got, x.ID)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", start, got, want)
		}
	}
	start := r.get(t, "start-member@m2")
	stop := plan.Step{ID: "stop-member@m2-again", Host: "hm2", Action: action.StopMember{Member: "m2"}}
	r.plan.Steps = append(slices.Clone(r.plan.Steps), stop)
	if begun := map[plan.StepID]bool{"stop-member@m2": true}; r.stoppedLater(start, begun) {
		t.Error("the stop before the start counts")
	}
	if begun := map[plan.StepID]bool{stop.ID: true}; !r.stoppedLater(start, begun) {
		t.Error("a process that the plan stops later is started again")
	}
}

// A step is skipped if the step that it completes on the same host was skipped. Other hosts and
// other kinds of steps do not matter.
func TestStepIsBlockedWithoutStepItCompletes(t *testing.T) {
	for gone, want := range map[plan.StepID]bool{
		"release-component@kube-apiserver.hm2": true, "release-component@kube-apiserver.hm3": false, "fence-component@kube-apiserver.hm2": false,
	} {
		r := rebuild(t)
		s := r.get(t, "await-api@hm2")
		s.Needs = []plan.StepID{"release-component@kube-apiserver.hm2", "release-component@kube-apiserver.hm3", "fence-component@kube-apiserver.hm2"}
		if r.skipped[gone] = errTest; (r.checkAttemptable(s) != nil) != want {
			t.Errorf("without %s: blocked %v, want %v", gone, r.checkAttemptable(s), want)
		}
	}
}

// The run continues without correcting a member's startup files only if the plan has stopped that
// member.
func TestUncorrectedMemberMustBeStopped(t *testing.T) {
	r := rebuild(t)
	s := plan.Step{ID: "x", Host: "hm2", Action: action.CorrectStartup{Member: "m2"}, Optional: true}
	for stopped, want := range map[plan.StepID]bool{"stop-member@m2": true, "stop-member@m3": false, "salvage@m1": false} {
		if err := r.checkSkippable(s, map[plan.StepID]bool{stopped: true}, errTest); (err == nil) != want {
			t.Errorf("after %s: got %v, want to continue: %t", stopped, err, want)
		}
	}
	s.Host = "hm3" // m2 was stopped on a different host
	if err := r.checkSkippable(s, map[plan.StepID]bool{"stop-member@m2": true}, errTest); err == nil || !strings.Contains(err.Error(), "could start there on its own") {
		t.Errorf("on another host: got %v, want a refusal", err)
	}
}
