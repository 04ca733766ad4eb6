package run

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

func TestAResumeFencesAgain(t *testing.T) {
	r := schedule{plan: plan.Plan{Steps: []plan.Step{{ID: "hold", Action: action.EditObjects{}}, {ID: "fence", Action: action.RunHook{}}, {ID: "release", Action: action.ReleaseNode{}},
		{ID: "canary", Action: action.StartCanary{Name: "c"}}, {ID: "other", Action: action.AwaitAPI{}}}}}
	done := map[plan.StepID]bool{"hold": true, "fence": true, "canary": true}
	if r.repeatIncompleteGroups(done); len(done) != 2 || done["fence"] {
		t.Errorf("got done steps %v, want hold and canary", done)
	}
}
