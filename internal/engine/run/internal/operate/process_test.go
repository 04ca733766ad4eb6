package operate

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/wait"
)

// Both Start and Stop are idempotent.
func TestStartStop(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"))
	if f, err := node.Find(t.Context(), m); err != nil || f.Running {
		t.Fatalf("before: %+v, %v", f, err)
	}
	before := time.Now().Add(-2 * time.Second) // the kernel reports its boot time in whole seconds
	first, err := Start(t.Context(), m, Override{})
	if err != nil {
		t.Fatal(err)
	}
	again, err := Start(t.Context(), m, Override{})
	if err != nil || again.PID != first.PID {
		t.Fatalf("started twice: %+v and %+v, %v", first, again, err)
	}
	if first.Since.Before(before) || first.Since.After(time.Now()) {
		t.Errorf("its start time is %s, want one between %s and now", first.Since, before)
	}
	if got := nodetest.Log(t, m); !strings.Contains(got, "env 2") || !strings.Contains(got, "ONE=1") {
		t.Errorf("environment: %s", got)
	}
	info, err := os.Stat(m.Run.Process.Log)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("log: %v, %v", info.Mode(), err)
	}
	if sid, err := getsid(first.PID); err != nil || sid != first.PID {
		t.Errorf("got session %d for process %d, %v; want its own session", sid, first.PID, err)
	}
	for range 2 {
		if err := Stop(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	if f, err := node.Find(t.Context(), m); err != nil || f.Running {
		t.Errorf("after: %+v, %v", f, err)
	}
}

func getsid(pid int) (int, error) {
	sid, _, errno := syscall.Syscall(syscall.SYS_GETSID, uintptr(pid), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(sid), nil
}

// The member ignores SIGTERM.
func TestTerminateEscalatesToSIGKILL(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"), "--stubborn=yes")
	f, err := Start(t.Context(), m, Override{})
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	if err := terminate(t.Context(), f, 300*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	if node.Alive(f) {
		t.Error("the process is still alive")
	}
	if d := time.Since(begin); d < 300*time.Millisecond {
		t.Errorf("the process exited after %s, before the grace period ended", d)
	}
}

// Start finds the member inside its wrapper, and Stop stops both.
func TestWrapper(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"))
	m.Run.Process.Command[1] = "wrapper"
	f, err := Start(t.Context(), m, Override{})
	if err != nil {
		t.Fatal(err)
	}
	if f.Command[1] != "member" {
		t.Errorf("the wrapper was mistaken for the member: %q", f.Command)
	}
	if all, err := node.Processes(m); err != nil || len(all) != 2 {
		t.Errorf("got processes %+v, %v; want 2", all, err)
	}
	if err := Stop(t.Context(), m); err != nil {
		t.Error(err)
	}
}

// The parent has a file open without close-on-exec, which the member must not inherit.
func TestStartDoesNotLeakFileDescriptors(t *testing.T) {
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"))
	fd, err := syscall.Open(os.DevNull, syscall.O_RDONLY, 0) // without O_CLOEXEC
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	f, err := Start(t.Context(), m, Override{})
	if err != nil {
		t.Fatal(err)
	}
	links, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", f.PID))
	if err != nil {
		t.Fatal(err)
	}
	nulls := 0
	for _, l := range links {
		if to, _ := os.Readlink(l); to == os.DevNull {
			nulls++
		}
	}
	if nulls != 1 { // standard input
		t.Errorf("%s is open %d times in the member, want 1", os.DevNull, nulls)
	}
	if flags, err := unix.FcntlInt(uintptr(syscall.Stderr), unix.F_GETFD, 0); err != nil || flags&unix.FD_CLOEXEC != 0 {
		t.Errorf("Salvor's standard error has the flags %d, %v; want it to stay open across an exec", flags, err)
	}
}

// The error has the reason from the log, and ignores the lines of an earlier start.
func TestStartFails(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"), "--fail", "member count is unequal")
	if err := os.MkdirAll(filepath.Dir(m.Run.Process.Log), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(m.Run.Process.Log, []byte(`{"level":"panic","msg":"long ago"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Start(t.Context(), m, Override{})
	if err == nil || !strings.Contains(err.Error(), "(exit status 1): discovery failed: member count is unequal") {
		t.Errorf("got %v, want the exit status and the fatal log line", err)
	}
	m.Run.Process.Command[0] = "/nonexistent/etcd"
	if _, err = Start(t.Context(), m, Override{}); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("missing binary: got %v, want no such file", err)
	}
}

// Stop fails if a supervisor restarts the member.
func TestStopReportsSupervisor(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"))
	nanny := exec.Command(m.Run.Process.Command[0], append([]string{"nanny"}, m.Run.Process.Command...)...)
	if err := nanny.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nanny.Process.Kill(); _ = nanny.Wait() })
	wait.For(t, "the supervisor to restart the member", func() bool { return node.Accepts(t.Context(), m) })
	err := Stop(t.Context(), m)
	if err == nil || !strings.Contains(err.Error(), "it was restarted as") || !strings.Contains(err.Error(), " nanny ") {
		t.Errorf("got %v, want an error that names the supervisor", err)
	}
}

// An override replaces the member's flags for one start.
func TestOverride(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"), "--initial-cluster=old", "-initial-cluster-state", "new")
	f, err := Start(t.Context(), m, Override{InitialCluster: "a=http://x,b=http://y"})
	if err != nil {
		t.Fatal(err)
	}
	own := m.Run.Process.Command[:len(m.Run.Process.Command)-3]
	want := append(append([]string{}, own...), "--initial-cluster", "a=http://x,b=http://y", "--initial-cluster-state", "existing")
	if diff := cmp.Diff(want, f.Command); diff != "" {
		t.Error(diff)
	}
	if got := nodetest.Log(t, m); !strings.Contains(got, "told a=http://x,b=http://y") {
		t.Errorf("log: %s", got)
	}
}
