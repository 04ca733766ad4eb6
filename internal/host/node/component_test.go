package node

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/host/cri"
)

// TestASilentRuntimeIsNoAnswer: with a damaged database containerd accepts
// connections and never answers.
func TestASilentRuntimeIsNoAnswer(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "c.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if k := sandboxOf(t.Context(), socket, cri.Pod{Name: "etcd-cp-1"}); k.OK {
		t.Errorf("a silent runtime was taken for an answer: %+v", k)
	}
}
