package node

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/host/cri"
)

// TestUnresponsiveRuntimeIsUnknown simulates a containerd with a damaged database, which accepts
// connections but never responds.
func TestUnresponsiveRuntimeIsUnknown(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "c.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if k := isRunningInRuntime(t.Context(), socket, cri.Pod{Name: "etcd-cp-1"}); k.OK {
		t.Errorf("got %+v, want unknown", k)
	}
}
