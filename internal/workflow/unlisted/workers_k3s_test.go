package unlisted

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
)

func TestK3sAgentsAndUnlistedServers(t *testing.T) {
	s := newSearch(t, newCA(t), func(h cluster.Host) (transport.Transport, error) {
		root := t.TempDir()
		nodetest.Write(t, root+"/etc/systemd/system/k3s-agent.service", "[Service]\nExecStart=k3s agent -d /d -s https://lb.invalid --node-name "+h.Name)
		if h.Name == "own" {
			nodetest.Write(t, root+"/d/agent/etc/k3s-agent-load-balancer.json", `{"ServerAddresses": ["127.0.0.1:6443"]}`)
		}
		return transporttest.OneMethod("kubelet", func(context.Context) (any, error) { return discover.ReadKubelet(root) }), nil
	})
	s.Fleet.Config.Members = []cluster.Member{{Host: "cp", Run: cluster.Supervisor{Distribution: cluster.K3s}}}
	found := s.Connect(t.Context(), []cluster.StoredNode{
		stored("cp", "127.0.0.1", 0), stored("own", "127.0.0.1", 0), stored("foreign", "127.0.0.1", 0), {Name: "api-only", ControlPlane: true},
	})
	defer found.Drop(nil)
	want := cluster.Node{Host: "own", Distribution: cluster.K3s, Kubelet: "k3s-agent.service", CRI: "/run/k3s/containerd/containerd.sock"}
	if len(found.Nodes) != 1 || found.Nodes[0] != want {
		t.Errorf("got %+v, want only %+v", found.Nodes, want)
	}
	for _, want := range []string{"does not stop: api-only.", "1 worker (foreign)", "restart k3s-agent"} {
		if got := fmt.Sprint(found.Warnings()); !strings.Contains(got, want) {
			t.Errorf("got %s, want a warning with %q", got, want)
		}
	}
}
