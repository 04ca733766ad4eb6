package verify

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Plans from older versions list no checks and get the defaults for their kind. A verdict with an
// unknown check, or with no checks, does not pass.
func TestPlanSelectsChecks(t *testing.T) {
	for _, p := range []plan.Plan{{}, {Task: plan.TaskPutBack}} {
		if len(p.Checks()) == 0 {
			t.Errorf("%+v has no checks", p)
		}
		for _, name := range p.Checks() {
			if checkFuncs()[name] == nil {
				t.Errorf("check %s is not implemented", name)
			}
		}
	}
	asked := func(list ...plan.Check) casefile.Verdict {
		return Verify(t.Context(), Subject{Plan: plan.Plan{Task: "x", Expect: plan.Expect{Checks: list}}}, time.Now())
	}
	if v := asked(plan.CheckOldWatch); v.Passed || len(v.Checks) != 1 || v.Checks[0].Name != "old-watch" {
		t.Errorf("got %+v, want only the requested check, which does not apply and so proves nothing", v)
	}
	if v := asked(plan.CheckOldWatch, "of-tomorrow"); v.Passed || !strings.Contains(v.Checks[1].Text.String(), "does not support") {
		t.Errorf("unknown check: got %+v, want a failed verdict", v)
	}
	if v := asked(plan.CheckSource); v.Passed {
		t.Errorf("no checks: got %+v, want a failed verdict", v)
	}
}

// Without any expected member there is no hash to compare, which must not pass.
func TestHashWithoutMembers(t *testing.T) {
	p := plan.Plan{Task: "x", Expect: plan.Expect{Checks: []plan.Check{plan.CheckHash}}}
	if v := Verify(t.Context(), Subject{Plan: p}, time.Now()); v.Passed || len(v.Checks) != 1 || v.Checks[0].Result != casefile.NotKnown {
		t.Errorf("got %+v, want one check with an unknown result", v)
	}
}

func TestOnlyAPassOfTheSameCheckIsReused(t *testing.T) {
	last := casefile.Verdict{Checks: []casefile.Check{{Name: "members", Result: hasPassed}, {Name: "content", Result: casefile.Failed}}}
	for name, want := range map[string]bool{"members": true, "content": false, "hash-equal": false} {
		if _, got := passedIn(last, name); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
