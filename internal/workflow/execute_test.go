package workflow

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestInterruptedVeleroRestoreOffersNoRollback(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	caseDir := casefile.Directory{Dir: t.TempDir()}
	// With an unreadable journal, the run counts as started.
	if err := os.Mkdir(caseDir.Path(casefile.JournalFile), 0o700); err != nil {
		t.Fatal(err)
	}
	for task, want := range map[plan.Task]bool{"": true, plan.TaskVelero: false} {
		hint := i18n.Hint(explainInterruption(ctx, caseDir, plan.Plan{Task: task}, ctx.Err())).String()
		if !strings.Contains(hint, "salvor case resume") || strings.Contains(hint, "salvor case rollback") != want {
			t.Errorf("task %q: got the hint %q, want a resume, and rollback = %t", task, hint, want)
		}
	}
}
