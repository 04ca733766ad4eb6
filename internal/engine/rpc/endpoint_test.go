package rpc

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
)

// Every address leads to this machine, whose hostname is that of the first or the second host, or of neither.
func TestMovedEndpointIsNotTakenForItsFormerHost(t *testing.T) {
	here, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		address, first, second string
		refused                bool
	}{
		{"root@192.0.2.100", "cp-1", here, true},
		{"root@192.0.2.100", here, "cp-2", false},
		{"root@192.0.2.100", "cp-1", "cp-2", false},
		{"root@192.0.2.1", "cp-1", here, false}, // a clone that still has its model's name
	} {
		server := cluster.Component{Systemd: "kube-apiserver"}
		cfg := cluster.Config{Hosts: []cluster.Host{{Name: c.first, Via: cluster.ViaSSH, Address: c.address, StateDir: t.TempDir()}, {Name: c.second}},
			Kubernetes: cluster.ControlPlane{LoadBalancer: "https://192.0.2.100:6443", Nodes: []cluster.Node{
				{Host: c.first, API: "https://192.0.2.1:6443", APIServer: server}, {Host: c.second, API: "https://192.0.2.2:6443", APIServer: server}}}}
		fleet, err := NewFleet(cfg, "test", func(cluster.Host) (transport.Transport, error) { return transporttest.OneMethod("unused", nil), nil })
		if err != nil {
			t.Fatal(err)
		}
		_, err = fleet.Client(t.Context(), c.first)
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "set its hosts[].address to 192.0.2.1") {
			t.Errorf("%+v: got %v", c, err)
		}
		_ = fleet.Close()
	}
}
