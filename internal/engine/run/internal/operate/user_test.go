package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// The member runs as another user, who could not have created the data dir.
func TestOtherUser(t *testing.T) {
	t.Parallel()
	dir := openDir(t)
	m := nodetest.Member(t, filepath.Join(dir, "etcd"))
	m.Run.Process.Command[0] = copyBinary(t, m.Run.Process.Command[0], dir)
	m.Run.Process.User = "no-such-user"
	if _, err := Start(t.Context(), m, Override{}); err == nil || !strings.Contains(err.Error(), `user "no-such-user" does not exist`) {
		t.Fatalf("unknown user: %v", err)
	}
	if os.Geteuid() != 0 {
		m.Run.Process.User = "root"
		if _, err := Start(t.Context(), m, Override{}); err == nil || !strings.Contains(err.Error(), "this requires root") {
			t.Errorf("starting as root without being root: got %v, want a refusal", err)
		}
		t.Skip("starting a process as another user needs root")
	}
	m.Run.Process.User = "nobody"
	f, err := Start(t.Context(), m, Override{})
	if err != nil {
		t.Fatalf("%v\n%s", err, nodetest.Log(t, m))
	}
	uid, gid, ok := node.User(t.Context(), m)
	if !ok || uid == 0 {
		t.Fatalf("nobody is %d, %v", uid, ok)
	}
	for _, path := range []string{fmt.Sprintf("/proc/%d", f.PID), filepath.Join(m.DataDir, "member", "snap", "db")} {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if st := info.Sys().(*syscall.Stat_t); int(st.Uid) != uid || int(st.Gid) != gid {
			t.Errorf("%s belongs to %d:%d, want %d:%d", path, st.Uid, st.Gid, uid, gid)
		}
	}
	if err := Stop(t.Context(), m); err != nil {
		t.Error(err)
	}
}

// openDir returns a directory that every user may enter.
func openDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "salvor-user-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil { //nolint:gosec // others have to enter it
		t.Fatal(err)
	}
	return dir
}

func copyBinary(t *testing.T, from, dir string) string {
	t.Helper()
	in, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	to := filepath.Join(dir, "member-program")
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755) //nolint:gosec // others have to run it
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.Copy(out, in)
	if cerr := out.Close(); err != nil || cerr != nil {
		t.Fatal(err, cerr)
	}
	return to
}

// This applies if no user is configured, because the command switches users itself.
func TestNewDataDirGetsOldOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("starting a process as another user needs root")
	}
	dir := t.TempDir()
	must(t, os.Chown(dir, 7, 7))
	must(t, errors.Join(os.Mkdir(dir+"/kept.salvor-c", 0o700), os.Chown(dir+"/kept.salvor-c", 9, 9)))
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	if err := makeDataDir(interrupted, cluster.Member{DataDir: dir + "/kept"}, "c"); err == nil || exists(dir+"/kept") {
		t.Errorf("an interrupted start leaves a data dir that root owns (%v)", err)
	}
	for name, want := range map[string]uint32{"kept": 9, "lost": 7} {
		must(t, makeDataDir(t.Context(), cluster.Member{DataDir: filepath.Join(dir, name)}, "c"))
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Sys().(*syscall.Stat_t).Uid != want {
			t.Errorf("%s: got %+v, %v; want UID %d", name, info, err, want)
		}
	}
}
