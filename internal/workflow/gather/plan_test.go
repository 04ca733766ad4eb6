package gather

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestReplanCommandKeepsTheOperatorsChoices(t *testing.T) {
	w := workflow.Workflow{NextFlags: []string{"--gone", "cp-2"}}
	got := replanCommand(&w, plan.Plan{Source: selection.Candidate{ID: "survivor:cp-1"}})
	if want := "salvor recover --source survivor:cp-1 --gone cp-2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
