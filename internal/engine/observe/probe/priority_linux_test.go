package probe

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/test/wait"
)

// TestLowPriorityIsTemporary checks that heavy reads run at a lower priority, and that later work in the
// same process does not. A member that Salvor starts would inherit the low priority.
func TestLowPriorityIsTemporary(t *testing.T) {
	nice := func() int {
		b, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/stat", unix.Gettid()))
		if err != nil {
			t.Error(err)
			return -1
		}
		fields := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+2:]))
		var n int
		if _, err := fmt.Sscan(fields[16], &n); err != nil { // proc_pid_stat(5): the 19th field
			t.Error(err)
		}
		return n
	}
	before := nice()
	much := func() int {
		if n := nice(); n != before {
			t.Errorf("nice = %d at the start of the read, want %d", n, before)
		}
		for end := time.Now().Add(wait.StallLimit); nice() == before && time.Now().Before(end); {
		}
		return nice()
	}
	if during := AtLowPriority(t.Context(), 0, much); during != min(before+niceIncrement, 19) {
		t.Errorf("nice = %d during a long read, want it raised from %d", during, before)
	}
	for range 100 {
		if after := InTime(t.Context(), before, nice); after != before {
			t.Fatalf("nice = %d after the read, want %d", after, before)
		}
	}
}
