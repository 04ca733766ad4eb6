package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestRepairNodeRestartsWhatMountsTheFiles(t *testing.T) {
	const (
		peer = "/etc/kubernetes/pki/etcd/peer.crt"
		stop = "fence-component restart-kubelet "
		pods = "restart-component restart-component release-component"
	)
	for name, c := range map[string]struct {
		world      *stories.World
		file, want string
	}{
		"etcd's certificate":           {stories.Serving(), peer, "stop-member start-member await-quorum " + pods + " await-api"},
		"a kubeconfig":                 {stories.Serving(), "/etc/kubernetes/scheduler.conf", "await-quorum " + pods + " await-api"},
		"a member that has exited":     {stories.Serving().Dead("m2"), peer, "start-member await-quorum " + pods + " await-api"},
		"a member without data":        {stories.Serving().Gone("m2"), peer, pods},
		"no quorum to lose":            {stories.Serving().Dead("m1", "m3").NoQuorum("m2"), peer, "stop-member start-member " + pods},
		"no restart beside a lost one": {stories.Serving().Gone("m3"), "/etc/kubernetes/scheduler.conf", "await-quorum " + pods + " await-api"},
		"beside one without data":      {stories.Serving().Gone("m3"), peer, "stop-member start-member await-quorum " + pods + " await-api"},
	} {
		f := kubeadm(c.world).Facts
		f.Config.Members[1].Certificates.Peer = peer
		r := plan.Rekeying{Config: f.Config, Case: "case-1", Change: rotate.Change{Stages: []rotate.Stage{{"hm2": []bundle.File{{Path: c.file, Mode: 0o600}}}}}}
		p, err := plan.RepairNode(r, f, diagnose.Diagnose(f), "hm2", "hm1")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var kinds []string
		for _, s := range p.Steps[1:] { // after the files
			kinds = append(kinds, string(s.Action.Kind()))
			if a, ok := s.Action.(action.AwaitQuorum); ok && a.Voters != 2 {
				t.Errorf("%s: it waits for %d of 3 voters, want 2", name, a.Voters)
			}
		}
		if got := strings.Join(kinds, " "); got != stop+c.want {
			t.Errorf("%s: the steps are %q, want %q", name, got, stop+c.want)
		}
		if got, want := warns(p, "warning.repair-node-quorum"), name == "beside one without data"; got != want {
			t.Errorf("%s: it warns of a lost quorum: %t, want %t", name, got, want)
		}
		interrupted := map[plan.StepID]plan.Effect{p.Steps[0].ID: plan.EffectApplied, p.Steps[1].ID: plan.EffectApplied}
		back, err := plan.Rollback(p, f, interrupted, plan.Choices{Case: "case-2"})
		if _, ok := back.Step("release-component@kube-apiserver.hm2"); !ok {
			t.Errorf("%s: a rollback leaves the API server disabled (%v)", name, err)
		}
	}
}

func TestRepairNodeKeepsAnEmptyMemberDown(t *testing.T) {
	walDeleted := func(w *stories.World) *stories.World {
		w.Member("m2").Disk.Value.Log.OK = false
		return w
	}
	unknownProcess := stories.Serving().Dead("m1", "m3").Gone("m2")
	unknownProcess.Member("m2").Process.OK = false
	for name, c := range map[string]struct {
		world             *stories.World
		down, startsEmpty bool
	}{
		"with data":                {world: stories.Serving().Dead("m2")},
		"stopped, no quorum":       {world: stories.Serving().Dead("m1", "m3").Gone("m2"), down: true},
		"running beside a quorum":  {world: walDeleted(stories.Serving()), down: true},
		"needed for the quorum":    {world: walDeleted(stories.Serving().Dead("m3")), startsEmpty: true},
		"the only one running":     {world: walDeleted(stories.Serving().Dead("m1", "m3").NoQuorum("m2")), startsEmpty: true},
		"maybe running, no quorum": {world: unknownProcess, startsEmpty: true},
	} {
		f := kubeadm(c.world).Facts
		d, files := diagnose.Diagnose(f), []bundle.File{{Path: "/pki/peer.crt"}}
		if plan.PreventsEmptyStart(f, d, "m2") {
			files = append(files, bundle.File{Path: f.Config.Members[1].Run.StaticPod})
		}
		r := plan.Rekeying{Config: f.Config, Case: "case-1", Change: rotate.Change{Stages: []rotate.Stage{{"hm2": files}}}}
		p, err := plan.RepairNode(r, f, d, "hm2", "hm1")
		if err != nil || warns(p, "warning.repair-node-down") != c.down || warns(p, "warning.repair-node-empty") != c.startsEmpty {
			t.Errorf("%s: got %v, %v; want it kept down: %t, a warning of an empty start: %t", name, p.Warnings, err, c.down, c.startsEmpty)
		}
		if got := len(files) == 2; got != c.down {
			t.Errorf("%s: PreventsEmptyStart = %t, want %t", name, got, c.down)
		}
	}
}

func TestRepairNodeRollbackStartsTheStoppedMember(t *testing.T) {
	f := kubeadm(stories.Serving()).Facts
	f.Config.Members[1].Certificates.Peer = "/pki/peer.crt"
	r := plan.Rekeying{Config: f.Config, Case: "case-1", Change: rotate.Change{Stages: []rotate.Stage{{"hm2": {{Path: "/pki/peer.crt"}}}}}}
	p, err := plan.RepairNode(r, f, diagnose.Diagnose(f), "hm2", "hm1")
	stop := slices.IndexFunc(p.Steps, func(s plan.Step) bool { return s.ID == "stop-member@m2" })
	if err != nil || stop < 0 {
		t.Fatalf("got %+v, %v; want a plan that stops m2", p.Steps, err)
	}
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps[:stop+1] {
		effects[s.ID] = plan.EffectApplied
	}
	back, err := plan.Rollback(p, f, effects, plan.Choices{Case: "case-2"})
	if _, ok := back.Step("start-member@m2"); !ok {
		t.Errorf("the rollback leaves m2 stopped: %+v, %v", back.Steps, err)
	}
	r.Stages = []rotate.Stage{{}}
	_, err = plan.RepairNode(r, f, diagnose.Diagnose(f), "hm2", "hm1")
	wantError(t, "without missing files", err, "nothing to do")
}
