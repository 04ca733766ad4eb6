package child

import (
	"os/exec"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/wait"
)

func TestChildExitsWithTest(t *testing.T) {
	ended := make(chan error, 20)
	t.Run("while threads exit", func(t *testing.T) {
		for range cap(ended) {
			cmd := exec.Command("sleep", "60")
			if err := Start(t, cmd); err != nil {
				t.Fatal(err)
			}
			go func() { ended <- cmd.Wait() }()
			var threads sync.WaitGroup
			for range 50 {
				threads.Go(runtime.LockOSThread)
			}
			threads.Wait()
		}
		select {
		case err := <-ended:
			t.Fatalf("a child exited before its test ended: %v", err)
		case <-time.After(100 * time.Millisecond):
		}
	})
	for i := 0; i < cap(ended) && !t.Failed(); i++ {
		select {
		case <-ended:
		case <-time.After(wait.StallLimit):
			t.Fatal("a child outlived its test")
		}
	}
}
