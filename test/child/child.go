// Package child starts processes that exit with their test, even if the test binary is killed.
package child

import (
	"cmp"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// Start starts cmd, and kills it when the test ends or the test binary exits.
//
// The parent-death signal is tied to the thread that started the child, not to the process
// (prctl(2), PR_SET_PDEATHSIG). Go terminates a thread whenever a goroutine exits while locked to
// it, as some goroutines do during a host observation. The child therefore gets a dedicated thread.
func Start(t testing.TB, cmd *exec.Cmd) error {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	started, ended := make(chan error), make(chan struct{})
	t.Cleanup(func() { close(ended) })
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			<-ended
			_ = cmd.Process.Kill() // it may already have exited
		}
	}()
	return <-started
}
