package local

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestSandboxIsNotAReadOnlyDisk starts from a directory that statfs reports as read-only.
func TestSandboxIsNotAReadOnlyDisk(t *testing.T) {
	const (
		writable  = "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro\n"
		bound     = "22 1 8:1 / / ro,relatime master:1 - ext4 /dev/sda1 rw,errors=remount-ro\n"
		remounted = "22 1 8:1 / / ro,relatime - ext4 /dev/sda1 ro\n"
		failed    = "22 1 8:1 / / ro,relatime - ext4 /dev/sda1 rw,emergency_ro\n"
		boundData = "23 22 8:1 /data /salvor-test/etcd ro - ext4 /dev/sda1 rw\n"
	)
	for _, c := range []struct {
		name, self, pid1 string
		serves, want     bool
	}{
		{"sandbox, member serves", bound, writable, true, false},
		{"sandbox, member stopped", bound, writable, false, false},
		{"pod, member serves", bound, bound, true, false},
		{"pod, member stopped", bound, bound, false, false},
		{"pod, read-only superblock", remounted, remounted, false, true},
		{"read-only superblock, member serves", remounted, writable, true, true},
		{"read-only superblock, member stopped", remounted, writable, false, true},
		{"ext4 error in a sandbox", failed, writable, false, true},
		{"read-only bind mount on the host", bound + boundData, writable + boundData, false, true},
		{"empty mount tables, member stopped", "", "", false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := localHost{root: t.TempDir(), container: strings.HasPrefix(c.name, "pod")}
			for process, table := range map[string]string{"self": c.self, "1": c.pid1} {
				dir := m.underRoot("/proc/" + process)
				if err := os.MkdirAll(dir, 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(dir, "mountinfo"), []byte(table), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			state := &memberState{known: make(chan struct{}), live: cluster.Is(cluster.LiveMember{Linearizable: cluster.Is(c.serves)})}
			close(state.known)
			if got := m.refusesWrites(t.Context(), cluster.Space{Path: "/salvor-test/etcd", ReadOnly: true}, state); got != c.want {
				t.Errorf("read-only: %v, want %v", got, c.want)
			}
		})
	}
}
