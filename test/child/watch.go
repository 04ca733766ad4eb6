package child

import (
	"bytes"
	"context"
	"os/exec"
	"sync"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/test/wait"
)

// Command returns a command that may run for as long as it keeps printing. When it has
// been silent for wait.StallLimit, it gets SIGQUIT, so that a Go program prints where it hangs.
func Command(t testing.TB, program string, args ...string) (cmd *exec.Cmd, stdout, stderr *Output) {
	stdout, stderr = new(Output), new(Output)
	ctx, stop := wait.WhileProgressing(context.Background(), func() int { return len(stdout.String()) + len(stderr.String()) })
	t.Cleanup(stop)
	cmd = exec.CommandContext(ctx, program, args...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
	return cmd, stdout, stderr
}

// Output collects what a process prints, and can be read while it runs.
type Output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}
