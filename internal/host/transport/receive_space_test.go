package transport

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestReceiveChecksFreeSpaceFirst announces a file of one exabyte. It must be rejected before the first
// byte is written, not after etcd's disk is full.
func TestReceiveChecksFreeSpaceFirst(t *testing.T) {
	r := &receiver{path: filepath.Join(t.TempDir(), "x"), existing: map[string]*prefix{}}
	if err := r.createPart(); err != nil {
		t.Fatal(err)
	}
	defer r.partFile.Close()
	err := r.receiveFile(t.Context(), header{Size: 1 << 60, Mode: 0o600})
	var f *Failure
	if !errors.As(err, &f) || f.Code != CodeNoSpace {
		t.Errorf("got %v, want CodeNoSpace", err)
	}
	if info, err := os.Stat(r.partPath()); err != nil || info.Size() != 0 {
		t.Errorf("%v, %v", info, err)
	}
}
