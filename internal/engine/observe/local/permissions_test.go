package local

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestPermissionProblem checks that a path that etcd's user cannot access is reported with its owner and
// mode. etcd itself logs nothing if it cannot list its WAL directory.
func TestPermissionProblem(t *testing.T) {
	const stranger = 65534
	m := cluster.Member{Name: "m", DataDir: filepath.Join(t.TempDir(), "etcd"), Run: cluster.Supervisor{Process: &cluster.Process{User: strconv.Itoa(os.Geteuid())}}}
	wal, snap := m.WAL(), filepath.Join(m.DataDir, "member", "snap")
	log, db := filepath.Join(wal, "0000000000000000-0000000000000000.wal"), filepath.Join(snap, "db")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(wal, 0o700))
	must(os.MkdirAll(snap, 0o700))
	must(os.WriteFile(log, nil, 0o600))
	must(os.WriteFile(db, nil, 0o600))
	every := []string{m.DataDir, filepath.Dir(wal), wal, snap, log, db}
	if os.Geteuid() == 0 {
		m.Run.Process.User = strconv.Itoa(stranger)
		for _, p := range every {
			must(os.Chown(p, stranger, stranger))
		}
	}
	if got := permissionProblem(t.Context(), m).String(); got != "" {
		t.Errorf("everything belongs to etcd's user: got %q, want no problem", got)
	}
	for _, p := range every {
		info, err := os.Stat(p)
		must(err)
		must(os.Chmod(p, 0))
		got := permissionProblem(t.Context(), m).String()
		must(os.Chmod(p, info.Mode()))
		if want := p + " has mode "; !strings.HasPrefix(got, want) && os.Geteuid() == 0 || got == "" {
			t.Errorf("mode 0: got %q, want %s…", got, want)
		}
	}
	if os.Geteuid() != 0 {
		t.Log("only root can change the owner of a file")
		return
	}
	must(os.Chown(wal, 0, 0))
	if got, want := permissionProblem(t.Context(), m).String(), wal+" has mode drwx------ and is owned by root, but etcd runs as "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %s…", got, want)
	}
	must(os.Chmod(wal, 0o770))
	if got := permissionProblem(t.Context(), m).String(); got != "" {
		t.Errorf("group has access: got %q, want no problem", got)
	}
	must(os.Chmod(wal, 0o700))
	m.Run.Process.User = "0"
	if got := permissionProblem(t.Context(), m).String(); got != "" {
		t.Errorf("etcd runs as root: got %q, want no problem", got)
	}
}
