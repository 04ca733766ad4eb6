// Package child starts programs that end with a test, also when the test is killed.
package child

import (
	"cmp"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// Start starts cmd, which is killed when the test has ended, or its process.
//
// The signal hangs on the thread that started the program, not on the process (prctl(2),
// PR_SET_PDEATHSIG), and Go ends a thread whenever a goroutine ends locked to it, as
// those of a look at a machine do. So the program gets a thread that runs nothing else.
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
			_ = cmd.Process.Kill() // it may have ended
		}
	}()
	return <-started
}
