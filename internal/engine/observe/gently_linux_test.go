package observe

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/test/wait"
)

// TestReadingMakesWay: what reads much has a lower priority than an etcd, and what
// runs in the same process afterwards has not: a member that Salvor starts would
// inherit it.
func TestReadingMakesWay(t *testing.T) {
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
			t.Errorf("nice %d from the first moment, %d before", n, before)
		}
		for end := time.Now().Add(wait.StallLimit); nice() == before && time.Now().Before(end); {
		}
		return nice()
	}
	if during := atLowPriority(t.Context(), 0, much); during != min(before+niceIncrement, 19) {
		t.Errorf("nice %d while reading much, %d before", during, before)
	}
	for range 100 {
		if after := inTime(t.Context(), before, nice); after != before {
			t.Fatalf("nice %d afterwards, %d before", after, before)
		}
	}
}
