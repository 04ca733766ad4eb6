package mistakes_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	_ "github.com/salvor-project/salvor/internal/cli" //nolint:depguard // so that a change of salvor invalidates cached test results
	"github.com/salvor-project/salvor/test/mistakes"
	"github.com/salvor-project/salvor/test/sample"
	"github.com/salvor-project/salvor/test/systemd"
)

// programVariable names the salvor binary under test. TestMain builds one unless it is set.
const programVariable = "SALVOR_E2E_PROGRAM"

func TestMain(m *testing.M) {
	code, err := runWithProgram(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

func runWithProgram(m *testing.M) (int, error) {
	flag.Parse()
	allSkipped := flag.Lookup("test.skip").Value.String() == "^TestIntegration" // by make test
	if allSkipped || os.Getenv(programVariable) != "" {
		return m.Run(), nil
	}
	dir, err := os.MkdirTemp("", "salvor-mistakes-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "salvor")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, "../../cmd/salvor")
	if out, err := build.CombinedOutput(); err != nil {
		return 1, fmt.Errorf("build salvor: %w\n%s", err, out)
	}
	if err := os.Setenv(programVariable, program); err != nil {
		return 1, err
	}
	return m.Run(), nil
}

// TestIntegrationRandomMistakes runs one seed, or 300 with SALVOR_EXHAUSTIVE.
func TestIntegrationRandomMistakes(t *testing.T) {
	for seed := range uint64(sample.Size(1, 300)) { //nolint:gosec // a small constant
		t.Run(fmt.Sprintf("seed-%03d", seed), func(t *testing.T) {
			if systemd.Inside(t) {
				mistakes.Run(t, startUnits(t), seed)
			}
		})
	}
}

// TestIntegrationKnownMistakes replays the mistakes that public bug reports describe most often.
func TestIntegrationKnownMistakes(t *testing.T) {
	all := []int{0, 1, 2}
	for name, step := range map[string]mistakes.Step{
		"only-data-dir":       {Mistake: "restore with only --data-dir", Members: []int{0}},
		"wal-deleted":         {Mistake: "delete the WAL", Members: all},
		"majority-wiped":      {Mistake: "delete the data", Members: []int{0, 2}, Down: []int{1}},
		"three-snapshots":     {Mistake: "restore each from its own snapshot", Members: all},
		"snapshot-over-db":    {Mistake: "copy a snapshot over the db", Members: all},
		"started-empty-again": {Mistake: "move the data dir aside", Members: all},
	} {
		t.Run(name, func(t *testing.T) {
			if systemd.Inside(t) {
				mistakes.Replay(t, startUnits(t), []mistakes.Step{step})
			}
		})
	}
}

// Member 0 commits entries that the others replace. It then runs, but never catches up or answers.
func TestIntegrationMemberStuckOnAnotherHistory(t *testing.T) {
	if systemd.Inside(t) {
		mistakes.Replay(t, startUnits(t), []mistakes.Step{
			{Mistake: "go back to an old disk", Members: []int{0, 2}, Down: []int{1}},
			{Mistake: "go back to an old disk", Members: []int{2}, Down: []int{0}},
		})
	}
}

// Without WALs, the members start a new raft log, and serve once it passes the index of their dbs.
// A member that joins then replays only that log, so it would be almost empty.
func TestIntegrationServingOnNewWALs(t *testing.T) {
	if systemd.Inside(t) {
		mistakes.Replay(t, startUnits(t), []mistakes.Step{
			{Mistake: "delete the WAL", Members: []int{0, 1, 2}, AwaitServing: true},
			{Mistake: "delete the data", Members: []int{2}},
		})
	}
}
