package transporttest

import (
	"runtime"
	"testing"

	"github.com/salvor-project/salvor/test/wait"
)

// checkGoroutines fails the test if it has leaked goroutines after all other cleanup has run.
func checkGoroutines(t *testing.T) {
	before := runtime.NumGoroutine()
	t.Cleanup(func() {
		after := 0
		for range wait.Attempts() {
			if after = runtime.NumGoroutine(); after <= before {
				return
			}
		}
		buf := make([]byte, 1<<16)
		t.Errorf("%d goroutines before, %d after:\n%s", before, after, buf[:runtime.Stack(buf, true)])
	})
}
