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
		pods = "restart-component restart-component restart-component"
	)
	for name, c := range map[string]struct {
		world      *stories.World
		file, want string
	}{
		"etcd's certificate":       {stories.Control(), peer, "stop-member start-member await-quorum " + pods + " await-api"},
		"a kubeconfig":             {stories.Control(), "/etc/kubernetes/scheduler.conf", "await-quorum " + pods + " await-api"},
		"a member that has exited": {stories.Control().Dead("m2"), peer, "start-member await-quorum " + pods + " await-api"},
		"a member without data":    {stories.Control().Gone("m2"), peer, pods},
	} {
		f := c.world.Facts
		f.Config.Members[1].Certificates.Peer = peer
		r := plan.Rekeying{Config: f.Config, Case: "case-1", Change: rekey.Change{Stages: []rekey.Stage{{"hm2": []bundle.File{{Path: c.file, Mode: 0o600}}}}}}
		p, err := plan.RepairNode(r, f, diagnose.Diagnose(f), "hm2", "hm1")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var kinds []string
		for _, s := range p.Steps[2:] { // after the files and the kubelet
			kinds = append(kinds, string(s.Action.Kind()))
		}
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%s: the steps are %q, want %q", name, got, c.want)
		}
	}
}
