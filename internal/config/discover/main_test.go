package discover

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/etcdmain"

	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// TestMain lets the test binary act as a real etcd, as a binary that embeds etcd, or as an unrelated
// process that merely has etcd's flags.
func TestMain(m *testing.M) {
	switch {
	case filepath.Base(os.Args[0]) == "etcd":
		etcdmain.Main(os.Args)
	case len(os.Args) > 1 && os.Args[1] == "embedded":
		etcdmain.Main(append([]string{"etcd"}, os.Args[2:]...))
	case len(os.Args) > 1 && os.Args[1] == "impostor":
		time.Sleep(time.Minute)
	default:
		os.Exit(m.Run())
	}
}

// self returns the path of the test binary.
func self(t *testing.T) string {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return exe
}

func etcdBinary(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "etcd")
	if os.Link(self(t), path) == nil {
		return path
	}
	in, err := os.Open(self(t))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(out, in); err != nil {
		t.Fatal(err)
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// table is a process table with only the processes of one test, because other tests also run etcd
// on this host.
type table struct {
	t    *testing.T
	path string
}

func newTable(t *testing.T) table {
	t.Helper()
	p := table{t: t, path: t.TempDir()}
	p.link("self")
	p.link("stat")
	return p
}

func (p table) link(name string) {
	if err := os.Symlink(filepath.Join("/proc", name), filepath.Join(p.path, name)); err != nil {
		p.t.Fatal(err)
	}
}

// start starts a process with its output in a log file.
func (p table) start(log, dir string, env []string, argv ...string) *exec.Cmd {
	p.t.Helper()
	out, err := os.Create(log)
	if err != nil {
		p.t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, append([]string{"PATH=/usr/bin", "HOME=/"}, env...), out, out
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.link(strconv.Itoa(cmd.Process.Pid))
	p.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return cmd
}

// kill kills a process and waits for it to exit.
func kill(t *testing.T, c *exec.Cmd) {
	t.Helper()
	if err := c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = c.Wait() // the error is the signal
}

// awaitPort waits until something listens.
func awaitPort(t *testing.T, address, log string) {
	t.Helper()
	for range wait.Attempts() {
		if c, err := net.DialTimeout("tcp", address, time.Second); err == nil {
			c.Close()
			return
		}
	}
	text, _ := os.ReadFile(log)
	t.Fatalf("nothing listens on %s: %s", address, text)
}

// freePorts returns unused ports below Linux's ephemeral range.
func freePorts(t *testing.T, n int) []string {
	t.Helper()
	var out []string
	for _, port := range ports.Several(t, n) {
		out = append(out, strconv.Itoa(port))
	}
	return out
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
