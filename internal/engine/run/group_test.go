package run

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestAResumeFencesAgain(t *testing.T) {
	r := schedule{plan: plan.Plan{Steps: []plan.Step{{ID: "hold", Action: action.EditObjects{}}, {ID: "fence", Action: action.RunHook{}}, {ID: "release", Action: action.ReleaseNode{}},
		{ID: "canary", Action: action.StartCanary{Name: "c"}}, {ID: "other", Action: action.AwaitAPI{}}}}}
	done := map[plan.StepID]bool{"hold": true, "fence": true, "canary": true}
	if r.repeatIncompleteGroups(done); len(done) != 2 || done["fence"] {
		t.Errorf("got done steps %v, want hold and canary", done)
	}
}

func TestAnInterruptEndsOnlyTheRunningCanary(t *testing.T) {
	var r schedule
	for _, name := range []string{"over", "running", "next"} {
		r.plan.Steps = append(r.plan.Steps, plan.Step{ID: plan.StepID("start " + name), Action: action.StartCanary{Name: name}},
			plan.Step{ID: plan.StepID("end " + name), Action: action.EndCanary{Name: name}})
	}
	done := map[plan.StepID]bool{"start over": true, "end over": true}
	begun := map[plan.StepID]bool{"start over": true, "end over": true, "start running": true}
	if got := r.dueCleanUps(done, begun); len(got) != 1 || got[0].ID != "end running" {
		t.Errorf("got %v, want the end of the running one", got)
	}
}
