package plan_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func onlyM3Survives() *stories.World {
	return kubeadm(stories.Serving().NoQuorum("m3").Gone("m1", "m2"))
}

func TestMembersWaitForTheAPIServersUnlessTheQuorumIsLost(t *testing.T) {
	const member, api = "stop-member@m3", "fence-component@kube-apiserver.hm2"
	lost := kubePlan(t, onlyM3Survives())
	if comesAfter(lost, member, api) {
		t.Errorf("without a quorum, %s waits for %s", member, api)
	}

	w, c := kubeadm(stories.Serving()), choices()
	c.Source, c.Rewind = "survivor:m3", true
	live, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	if err != nil || !comesAfter(live, member, api) {
		t.Errorf("with a quorum, %s does not wait for %s (error: %v)", member, api, err)
	}
}

func TestFirstAPIServerStartsWithTheQuorum(t *testing.T) {
	const api = "release-component@kube-apiserver.hm3"
	w := onlyM3Survives()
	p := kubePlan(t, w)
	if !comesAfter(p, api, "start-member@m3") || comesAfter(p, api, "start-member@m1") {
		t.Error("the first API server must wait for its own member, and for no other")
	}
	s, _ := p.Step("await-nodes@hm3")
	if a, _ := s.Action.(action.AwaitNodes); !slices.Equal(a.RestartedEarly, []string{"hm1", "hm2", "hm3"}) {
		t.Errorf("got %q as restarted early, want the control plane nodes", a.RestartedEarly)
	}
	if p.Loss.Revisions = cluster.Is[int64](5); p.Check() == nil {
		t.Error("the early start is accepted for old data")
	}
	w.Facts.Config.Kubernetes.Nodes[2].APIServer = cluster.Component{Systemd: "kube-apiserver"}
	if !comesAfter(kubePlan(t, w), api, "canary@m1") {
		t.Error("a unit, which may not be restarted, starts before etcd is verified")
	}
}

func TestFirstAPIServerWaitsForAQuorumToLoadALargeDB(t *testing.T) {
	const api = "release-component@kube-apiserver.hm3"
	for size, waits := range map[int64]bool{512 << 20: false, 512<<20 + 1: true} {
		w := onlyM3Survives()
		h, _ := w.Facts.Host("hm3")
		h.Members[0].Disk.Value.DB.Value.InUse = size
		c := choices()
		c.Rebuild = plan.RebuildAll
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
		if err != nil {
			t.Fatal(err)
		}
		if got := comesAfter(p, api, "start-member@m1"); got != waits || comesAfter(p, api, "start-member@m2") {
			t.Errorf("%d bytes: waits for the second member = %v, want %v, and never for the third", size, got, waits)
		}
	}
}

func TestCheckLimitsWhatStartsBeforeEtcdIsVerified(t *testing.T) {
	for step, dropped := range map[plan.StepID]plan.StepID{
		"release-component@kube-apiserver.hm3": "start-member@m3",
		"start-member@m3":                      "put-in-place@m2",
		"await-api@hm3":                        "canary@m1",
	} {
		p := kubePlan(t, onlyM3Survives())
		s := &p.Steps[slices.IndexFunc(p.Steps, func(s plan.Step) bool { return s.ID == step })]
		s.Needs = slices.DeleteFunc(slices.Clone(s.Needs), func(id plan.StepID) bool { return id == dropped })
		if p.Check() == nil {
			t.Errorf("accepted a plan in which %s does not wait for %s", step, dropped)
		}
	}
}

func TestLeasesAreReleasedBetweenTheFirstAPIServerAndTheControllers(t *testing.T) {
	const release = "release-leases@hm3"
	p := kubePlan(t, onlyM3Survives())
	if !comesAfter(p, release, "await-api@hm3") || !comesAfter(p, "release-component@kube-scheduler.hm1", release) {
		t.Errorf("%s is missing, or in the wrong place", release)
	}
	s, _ := p.Step(release)
	if a, _ := s.Action.(action.ReleaseLeases); len(a.Hostnames) != 3 {
		t.Errorf("got the holders %q, want the three hosts whose controllers are disabled", a.Hostnames)
	}
	if kubePlan(t, kubeadm(stories.Serving().Gone("m1"))).HasStep(action.KindReleaseLeases) {
		t.Error("the leases of running controllers are released")
	}
}
