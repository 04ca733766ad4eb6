package plan_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/bundle"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/diagnose/stories"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/rekey"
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
		"etcd's certificate":       {stories.Serving(), peer, "stop-member start-member await-quorum " + pods + " await-api"},
		"a kubeconfig":             {stories.Serving(), "/etc/kubernetes/scheduler.conf", "await-quorum " + pods + " await-api"},
		"a member that has exited": {stories.Serving().Dead("m2"), peer, "start-member await-quorum " + pods + " await-api"},
		"a member without data":    {stories.Serving().Gone("m2"), peer, pods},
	} {
		f := kubeadm(c.world).Facts
		f.Config.Members[1].Certificates.Peer = peer
		r := plan.Rekeying{Config: f.Config, Case: "case-1", Change: rekey.Change{Stages: []rekey.Stage{{"hm2": []bundle.File{{Path: c.file, Mode: 0o600}}}}}}
		p, err := plan.RepairNode(r, f, diagnose.Diagnose(f), "hm2", "hm1")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var kinds []string
		for _, s := range p.Steps[1:] { // after the files
			kinds = append(kinds, string(s.Action.Kind()))
		}
		if got := strings.Join(kinds, " "); got != stop+c.want {
			t.Errorf("%s: the steps are %q, want %q", name, got, stop+c.want)
		}
		interrupted := map[plan.StepID]plan.Effect{p.Steps[0].ID: plan.EffectHad, p.Steps[1].ID: plan.EffectHad}
		back, err := plan.Rollback(p, f, interrupted, plan.Choices{Case: "case-2"})
		if _, ok := back.Step("release-component@kube-apiserver.hm2"); !ok {
			t.Errorf("%s: a rollback leaves the API server disabled (%v)", name, err)
		}
	}
}
