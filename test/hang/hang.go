// Package hang simulates a hung disk, for tests of code that must finish in time regardless.
package hang

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/wait"
)

// File creates a FIFO that blocks open until the test ends, like a file on a hung disk.
func File(t *testing.T, path string) string {
	t.Helper()
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // unblock the readers
		if fd, err := syscall.Open(path, syscall.O_RDWR|syscall.O_NONBLOCK, 0); err == nil {
			_ = syscall.Close(fd)
		}
	})
	return path
}

// WithGrowingTimeouts runs an observation that always uses all of its time, and retries with more time
// if it reports problems, because the test host may be under load. Only a failure with the longest
// timeout counts. An observation that never returns fails immediately.
func WithGrowingTimeouts(t *testing.T, look func(ctx context.Context) (wrong []string)) {
	t.Helper()
	var wrong []string
	for _, budget := range []time.Duration{3 * time.Second, 10 * time.Second, 40 * time.Second} {
		ctx, cancel := context.WithTimeout(t.Context(), budget)
		done := make(chan []string, 1)
		go func() {
			wrong := look(ctx)
			if ctx.Err() != nil {
				wrong = append(wrong, "the observation returned after its deadline")
			}
			done <- wrong
		}()
		select {
		case wrong = <-done:
		case <-time.After(budget + wait.StallLimit):
			t.Fatal("the observation hangs along with the disk")
		}
		cancel()
		if len(wrong) == 0 {
			return
		}
	}
	t.Error(strings.Join(wrong, "\n"))
}
