package execute

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

// Both parent directories must be synced. A directory without read permission allows the rename,
// but cannot be opened for the sync.
func TestMoveFailsIfSyncFails(t *testing.T) {
	const otherUID = 65534
	for _, c := range []struct {
		name     string
		from, to os.FileMode
		lasts    bool
	}{
		{"both are synced", 0o700, 0o700, true},
		{"the source is not synced", 0o300, 0o700, false},
		{"the destination is not synced", 0o700, 0o300, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			top, err := os.MkdirTemp("", "salvor-move-")
			if err != nil {
				t.Fatal(err)
			}
			defer os.RemoveAll(top)
			from, to := filepath.Join(top, "a"), filepath.Join(top, "b")
			for _, path := range []string{from, to, filepath.Join(from, "etcd")} {
				if err := os.Mkdir(path, 0o700); err != nil {
					t.Fatal(err)
				}
			}
			for path, mode := range map[string]os.FileMode{top: 0o755, from: c.from, to: c.to} {
				if err := os.Chmod(path, mode); err != nil {
					t.Fatal(err)
				}
			}
			if os.Getuid() == 0 {
				// Root can open everything, so switch this thread to another user.
				for _, path := range []string{from, to, filepath.Join(from, "etcd")} {
					if err := os.Chown(path, otherUID, otherUID); err != nil {
						t.Fatal(err)
					}
				}
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				if err := syscall.Setfsuid(otherUID); err != nil {
					t.Fatal(err)
				}
				defer func() { _ = syscall.Setfsuid(0) }()
			}
			err = Env{}.move(t.Context(), filepath.Join(from, "etcd"), filepath.Join(to, "etcd"))
			if (err == nil) != c.lasts {
				t.Errorf("got %v, want success: %t", err, c.lasts)
			}
			if _, err := os.Stat(filepath.Join(to, "etcd")); err != nil {
				t.Errorf("it was not renamed: %v", err)
			}
		})
	}
}
