package rpc

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestWorkersAreNotToldAboutEachOther(t *testing.T) {
	cfg := cluster.Config{
		Hosts:     []cluster.Host{{Name: "w1"}, {Name: "etcd"}, {Name: "api"}, {Name: "w2"}},
		Members:   []cluster.Member{{Name: "m", Host: "etcd"}},
		Snapshots: []cluster.SnapshotPlace{{Host: "w1", Path: "/backups"}},
	}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "w1"}, {Host: "api", APIServer: cluster.Component{Systemd: "api"}}, {Host: "w2"}}
	for host, want := range map[string]string{"w1": "w1 etcd api", "w2": "etcd api w2", "etcd": "w1 etcd api w2", "api": "w1 etcd api w2"} {
		sent := newRequest(cfg, host).Config
		if got := strings.Join(sent.ClusterHosts(), " "); got != want || len(sent.Kubernetes.Nodes) != len(sent.Hosts)-1 || len(sent.Snapshots) != 1 {
			t.Errorf("%s got %+v, want the hosts %s, their nodes and the snapshots", host, sent, want)
		}
	}
}
