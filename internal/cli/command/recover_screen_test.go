package command

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestDowngradeDoesNotSayThatThereIsNothingToRecover(t *testing.T) {
	var out strings.Builder
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &out, Lang: "en", Format: "text"}}
	screen, facts := &recoveryScreen{sess: sess}, stories.HealthyControlPlane().Facts
	screen.Diagnosed(workflow.Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)})
	_, _ = screen.approve(t.Context(), plan.Plan{Task: plan.TaskDowngrade, Downgrade: &plan.Downgrade{Version: "1.31.4"}}) // it is not approved
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, "All 3 members are serving.") || strings.Contains(got, "nothing to recover") {
		t.Errorf("want only that the members are serving above the plan, got:\n%s", out.String())
	}
}
