package execute

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationRestartNeedsTheRuntimeOnlyForPods(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "kubelet", "ExecStart=/bin/sleep 300")
	m := newTestHost(t, cluster.Node{CRI: filepath.Join(t.TempDir(), "none.sock")})
	if result, err := m.try(action.RestartUnit{Unit: "kubelet"}, wait.StallLimit); result != nil || err != nil {
		t.Errorf("without pods: got %v, %v; want no remark", result, err)
	}
	if got, _ := m.do(action.RestartUnit{Unit: "kubelet", Pods: []string{"etcd"}}).(note); !strings.Contains(got.Note, "the pods were not restarted") {
		t.Errorf("with a pod: got %+v, want a remark about the runtime", got)
	}
}
