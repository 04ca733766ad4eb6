// Package labtest holds what all lab tests share.
package labtest

import (
	"cmp"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/test/wait"
)

// Measured starts a log line that the test runner prints even if the test passes.
const Measured = "measured: "

// StallLimit is how long the lab may make no progress. A kubelet waits up to five
// minutes before it restarts a container that has crashed.
const StallLimit = 6 * time.Minute

// Layout returns the layout under test. It skips the test unless lab tests were
// asked for, because they replace the only lab that this machine can have.
func Layout(t testing.TB) string {
	t.Helper()
	if os.Getenv("SALVOR_LAB") != "1" {
		t.Skip("lab test: run it with make lab-test")
	}
	if err := build.Privileged(); err != nil {
		t.Fatal(err)
	}
	return cmp.Or(os.Getenv("SALVOR_LAB_LAYOUT"), "kubeadm")
}

// Kubernetes returns the version under test, or "" for the layout's default.
func Kubernetes() string { return os.Getenv("SALVOR_LAB_KUBERNETES") }

// Only skips a test that does not apply to the layout under test.
func Only(t testing.TB, layout string) {
	t.Helper()
	if Layout(t) != layout {
		t.Skip("applies to the " + layout + " layout only")
	}
}

// Seed returns the seed to run, for a test with the directive "//lab:seeds FEW ALL".
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SALVOR_LAB_SEED"), "0"), 10, 64)
	if err != nil {
		t.Fatalf("SALVOR_LAB_SEED: %v", err)
	}
	return seed
}

// Poller returns a poller with the lab's stall limit.
func Poller(interval time.Duration) wait.Poller {
	return wait.Poller{Interval: interval, StallLimit: StallLimit}
}

// Until is wait.Until with the lab's stall limit.
func Until(t testing.TB, what string, check func() error) {
	t.Helper()
	Poller(300*time.Millisecond).Until(t, what, check)
}
