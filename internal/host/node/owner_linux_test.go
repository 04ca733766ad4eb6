package node

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/test/child"
)

const nobody = 65534

func TestUnusedByOthers(t *testing.T) {
	dataDir, uid := t.TempDir(), os.Geteuid()
	check := func(what, dir string, uid int, want bool) {
		t.Helper()
		if got := unusedByOthers(cluster.Member{DataDir: dir}, uid); got != want {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if uid == 0 {
		check("root, from whom nothing should be hidden", dataDir, 0, false)
		uid = nobody
		must(os.Chown(dataDir, uid, -1))
	}
	check("an empty data dir", dataDir, uid, true)
	check("a deleted data dir", filepath.Join(dataDir, "deleted", "etcd"), uid, true)
	check("another user's data dir", dataDir, uid+1, false)
	check("another user's deleted data dir", filepath.Join(dataDir, "deleted"), uid+1, false)

	snap := filepath.Join(dataDir, "member", "snap")
	must(os.MkdirAll(snap, 0o700))
	db, err := bolt.Open(filepath.Join(snap, "db"), 0o600, nil)
	must(err)
	check("a db that is open", dataDir, uid, false)
	must(db.Close())
	check("a db that is closed", dataDir, uid, true)
}

func TestOthersMayListen(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	urls, uid := []string{"https://" + listener.Addr().String()}, os.Geteuid()
	if othersMayListen(urls, uid) {
		t.Error("the user's own listener counts as another user's")
	}
	if !othersMayListen(urls, uid+1) {
		t.Error("another user's listener was not found")
	}
	if othersMayListen([]string{"https://127.0.0.1:0"}, uid+1) {
		t.Error("a listener was found on an unused port")
	}
	for _, uncheckable := range []string{"unix://etcd:0", "https://127.0.0.1", "://"} {
		if !othersMayListen([]string{uncheckable}, uid) {
			t.Errorf("%s cannot be checked, but was ruled out", uncheckable)
		}
	}
}

// A hidden etcd whose data dir was deleted must not count as stopped.
func TestHiddenEtcdWithDeletedDataDir(t *testing.T) {
	if os.Geteuid() == 0 { // nothing is hidden from root
		rerunAsNobody(t)
		return
	}
	if _, other := (proc.Process{PID: 1}).OtherUser(); !other {
		t.Skip("init belongs to this user")
	}
	m := cluster.Member{DataDir: filepath.Join(t.TempDir(), "deleted")}
	table := []proc.Process{{PID: 1, Command: []string{"etcd"}}} // init stands in: its open files are hidden too
	if found, err := newMatcher(m).match(table); len(found) > 0 || err != nil {
		t.Errorf("an unrelated etcd: found %v, %v", found, err)
	}
	m.PeerURLs = []string{"unix://etcd:0"}
	if _, err := newMatcher(m).match(table); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("an etcd that may be the member: got %v, want a permission error", err)
	}
}

// An etcd in a container is not in the host's socket table, so the member's address decides.
func TestHiddenEtcdInContainer(t *testing.T) {
	const pidVariable = "SALVOR_TEST_CONTAINER_PID"
	if os.Geteuid() == 0 {
		container := exec.CommandContext(t.Context(), "sleep", "infinity")
		container.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if err := child.Start(t, container); err != nil {
			t.Skipf("a network namespace cannot be made here: %v", err)
		}
		t.Cleanup(func() { _ = container.Wait() }) // it was killed
		rerunAsNobody(t, pidVariable+"="+strconv.Itoa(container.Process.Pid))
		return
	}
	pid, err := strconv.Atoi(os.Getenv(pidVariable))
	if err != nil {
		t.Skip("only root may make a network namespace")
	}
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	m := cluster.Member{DataDir: t.TempDir()}
	table := []proc.Process{{PID: pid, Command: []string{"etcd"}}}
	if found, err := newMatcher(m).match(table); len(found) > 0 || err != nil {
		t.Errorf("nothing answers for the member: found %v, %v", found, err)
	}
	m.ClientURLs = []string{"http://" + listener.Addr().String()}
	if _, err := newMatcher(m).match(table); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("the member's address answers: got %v, want a permission error", err)
	}
}

// rerunAsNobody runs the current test in a new process without privileges.
func rerunAsNobody(t *testing.T, env ...string) {
	t.Helper()
	const self = "/proc/self/exe" // the test binary's own directory is closed to other users
	if err := os.Chmod(self, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append([]string{"TMPDIR=/tmp"}, env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := cmd.CombinedOutput()
	switch {
	case err != nil:
		t.Errorf("the test failed as an ordinary user: %v\n%s", err, out)
	case !bytes.Contains(out, []byte("--- PASS: "+t.Name())):
		t.Skipf("the test did not run as an ordinary user: %q", out)
	}
}

func TestExitingAndNetworkNamespace(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	m := cluster.Member{ClientURLs: []string{"http://" + listener.Addr().String()}}
	const noProcess = 1<<22 + 1 // above Linux's highest PID
	if (proc.Process{PID: os.Getppid()}).Exiting() || !(proc.Process{PID: noProcess}).Exiting() {
		t.Error("a running process and an ended one are not told apart")
	}
	if mayServeFromContainer(os.Getppid(), m) {
		t.Error("a process in this network namespace counts as a container")
	}
	if !mayServeFromContainer(noProcess, m) || mayServeFromContainer(noProcess, cluster.Member{}) {
		t.Error("with an unknown namespace, the member's address has to decide")
	}
}
