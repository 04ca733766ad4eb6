package mistakes_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/mistakes"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/sample"
)

const (
	// seedsVariable selects the seeds, as in 41 or 200-299.
	seedsVariable = "SALVOR_LIVES"
	// shrinkVariable makes a failed life shrink, which runs it some 30 times.
	shrinkVariable = "SALVOR_LIVES_SHRINK"
)

// TestIntegrationRandomLives runs one seed, or 200 with SALVOR_EXHAUSTIVE.
func TestIntegrationRandomLives(t *testing.T) {
	t.Parallel()
	first, last := seeds(t)
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprintf("seed-%03d", seed), func(t *testing.T) {
			t.Parallel()
			checkLife(t, mistakes.Generate(seed))
		})
	}
}

func seeds(t *testing.T) (first, last uint64) {
	t.Helper()
	selected := os.Getenv(seedsVariable)
	if selected == "" {
		selected = fmt.Sprint("0-", sample.Size(1, 200)-1)
	}
	var bounds []uint64
	for text := range strings.SplitSeq(selected, "-") {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("%s=%s: want a seed, or a range such as 200-299", seedsVariable, selected)
		}
		bounds = append(bounds, n)
	}
	return bounds[0], bounds[len(bounds)-1]
}

func checkLife(t *testing.T, life mistakes.Life) {
	etcds.Program(t, etcds.V3_7, "etcdctl")
	setup := mistakes.Setup{Salvor: os.Getenv(programVariable), Etcd: etcds.Path(t, etcds.V3_7), Ports: ports.Several(t, 2*mistakes.Members)}
	live := func(life mistakes.Life) (result mistakes.Result) {
		t.Run("life", func(t *testing.T) { result = mistakes.Live(t, setup, life) })
		return result
	}
	result := live(life)
	t.Log("\n" + result.Transcript)
	if len(result.Faults) == 0 {
		return
	}
	for _, f := range result.Faults {
		t.Errorf("event %d: %s: %s", f.Event, f.Rule, f.Detail)
	}
	first := result.Faults[0]
	life = life[:min(first.Event+1, len(life))]
	if os.Getenv(shrinkVariable) == "" {
		t.Logf("to shrink this life, set %s=1:\n%s", shrinkVariable, life)
		return
	}
	life = mistakes.Shrink(life, func(shorter mistakes.Life) bool {
		r := live(shorter)
		if r.Breaks(first.Rule) {
			result = r
		}
		return r.Breaks(first.Rule)
	})
	t.Logf("the shrunk life, for the table of known lives:\n%s\n%s", life, result.Transcript)
}
