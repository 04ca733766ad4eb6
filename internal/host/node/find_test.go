package node

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/wait"
)

func TestMain(m *testing.M) {
	nodetest.Main()
	os.Exit(m.Run())
}

// run starts a member and waits until it accepts connections.
func run(t *testing.T, m cluster.Member) (cluster.ProcessFacts, error) {
	t.Helper()
	if err := exec.Command(m.Run.Process.Command[0], m.Run.Process.Command[1:]...).Start(); err != nil {
		return cluster.ProcessFacts{}, err
	}
	wait.For(t, "the member to start", func() bool { return Accepts(t.Context(), m) })
	return Process(m)
}

// TestFindByDataDir distinguishes two members whose data dirs share a prefix, and finds one through a
// symbolic link and after its data dir was renamed.
func TestFindByDataDir(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	one, two := nodetest.Member(t, filepath.Join(dir, "etcd")), nodetest.Member(t, filepath.Join(dir, "etcd-2"))
	f, err := run(t, two)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Find(t.Context(), one); err != nil || got.Running {
		t.Errorf("the process of etcd-2 was matched for etcd: %+v, %v", got, err)
	}
	link := filepath.Join(dir, "link")
	if err := os.Symlink(filepath.Join(dir, "etcd-2"), link); err != nil {
		t.Fatal(err)
	}
	linked := cluster.Member{Name: "linked", DataDir: link}
	if got, err := Find(t.Context(), linked); err != nil || got.PID != f.PID {
		t.Errorf("through a link: %+v, %v", got, err)
	}
	moved := filepath.Join(dir, "moved")
	if err := os.Rename(two.DataDir, moved); err != nil {
		t.Fatal(err)
	}
	for _, m := range []cluster.Member{two, {Name: "moved", DataDir: moved}} {
		if got, err := Find(t.Context(), m); err != nil || got.PID != f.PID {
			t.Errorf("%s after a rename: %+v, %v", m.Name, got, err)
		}
	}
}

// TestFindIgnoresReaders checks that a process that only reads the db is not the member.
func TestFindIgnoresReaders(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"))
	snap := filepath.Join(m.DataDir, "member", "snap")
	if err := os.MkdirAll(snap, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(snap, "db"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	tail := exec.Command("tail", "-f", filepath.Join(snap, "db"))
	if err := tail.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tail.Process.Kill(); _ = tail.Wait() }()
	time.Sleep(100 * time.Millisecond)
	if f, err := Find(t.Context(), m); err != nil || f.Running {
		t.Errorf("Find() = %+v, %v, want no process", f, err)
	}
}

// TestMembersWithSameCommand checks that members are distinguished by their environment or open files.
func TestMembersWithSameCommand(t *testing.T) {
	t.Parallel()
	running := nodetest.Member(t, filepath.Join(t.TempDir(), "data"))
	running.Run.Process.Command[3] = "data"
	cmd := exec.CommandContext(t.Context(), running.Run.Process.Command[0], running.Run.Process.Command[1:]...)
	cmd.Dir, cmd.Env = filepath.Dir(running.DataDir), []string{"ETCD_NAME=a", "ETCD_DATA_DIR=data"}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	wait.For(t, "the member to start", func() bool { return Accepts(t.Context(), running) })
	for env, want := range map[string]bool{"ETCD_NAME=a": true, "ETCD_NAME=b": false, "ETCD_CONFIG_FILE=/b.yaml": false, "ETCD_DATA_DIR=data": false} {
		m := cluster.Member{Name: "b", DataDir: filepath.Join(t.TempDir(), "data")}
		m.Run.Process = &cluster.Process{Command: running.Run.Process.Command, Env: []string{env}}
		if got, err := Process(m); err != nil || got.Running != want {
			t.Errorf("with %s: got %+v, %v, want Running = %v", env, got, err, want)
		}
	}
}
