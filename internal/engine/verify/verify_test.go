package verify

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// TestThePlanSaysWhatIsChecked: plans of earlier versions name no checks and have those of
// their kind; a check that nobody here knows passes no verdict, and neither does none.
func TestThePlanSaysWhatIsChecked(t *testing.T) {
	for _, p := range []plan.Plan{{}, {Task: plan.TaskPutBack}} {
		if len(p.Checks()) == 0 {
			t.Errorf("%+v has no checks", p)
		}
		for _, name := range p.Checks() {
			if checkFuncs()[name] == nil {
				t.Errorf("nobody makes the check %s", name)
			}
		}
	}
	asked := func(list ...plan.Check) casefile.Verdict {
		return Verify(t.Context(), Subject{Plan: plan.Plan{Task: "x", Expect: plan.Expect{Checks: list}}}, time.Now())
	}
	if v := asked(plan.CheckOldWatch); !v.Passed || len(v.Checks) != 1 || v.Checks[0].Name != "old-watch" {
		t.Errorf("one check was asked for: %+v", v)
	}
	if v := asked(plan.CheckOldWatch, "of-tomorrow"); v.Passed || !strings.Contains(v.Checks[1].Text.String(), "does not know") {
		t.Errorf("a check that nobody knows: %+v", v)
	}
	if v := asked(plan.CheckSource); v.Passed {
		t.Errorf("nothing was checked: %+v", v)
	}
}
