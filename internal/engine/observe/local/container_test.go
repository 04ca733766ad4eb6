package local

import (
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The agent's pod has neither the node's processes nor the socket of its container runtime.
func TestHiddenRuntimeIsUnknownInAContainer(t *testing.T) {
	node := cluster.Node{Host: "cp-1", CRI: filepath.Join(t.TempDir(), "containerd.sock")}
	cfg := cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{node}}}
	for _, container := range []bool{false, true} {
		s := localHost{cfg: cfg, host: node.Host, container: container}.runtime(t.Context()).Value
		if s.Process.OK == container || s.Answers.OK == container {
			t.Errorf("in a container: %v; process %+v, socket %+v", container, s.Process, s.Answers)
		}
	}
}
