package cases

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestStateOf(t *testing.T) {
	began, p := casefile.Entry{Event: casefile.EventBegan}, &plan.Plan{}
	for _, c := range []struct {
		casefile.Case
		want string
	}{
		{casefile.Case{}, stateSeen},
		{casefile.Case{Plan: p}, statePlanned},
		{casefile.Case{Plan: p, Journal: []casefile.Entry{began}}, stateInterrupted},
		{casefile.Case{Plan: p, Journal: []casefile.Entry{began, {Event: casefile.EventEnded, Error: "disk full"}}}, stateInterrupted},
		{casefile.Case{Plan: p, Journal: []casefile.Entry{began, {Event: casefile.EventEnded}}}, stateDone},
		{casefile.Case{Plan: p, Verdict: &casefile.Verdict{}}, stateUnproven},
		{casefile.Case{Plan: p, Verdict: &casefile.Verdict{Passed: true}}, statePassed},
	} {
		if got := stateOf(c.Case); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.Case, got, c.want)
		}
	}
}

func TestDamagedCaseHidesNoOther(t *testing.T) {
	parent := t.TempDir()
	for name, file := range map[string]string{"damaged": casefile.PlanFile, "good": "notes.txt", workflow.PartialCasePrefix + "fetch": "notes.txt"} {
		dir, err := casefile.Create(parent, name)
		if err == nil {
			err = errors.Join(dir.Write(casefile.FactsFile, cluster.Facts{}), dir.WriteBytes(file, []byte("{")))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	got, err := localCases(parent)
	if err != nil || len(got) != 2 || got[0].State != unreadable || got[1].State != stateSeen {
		t.Errorf("got %+v, %v; want an unreadable case and one without a plan", got, err)
	}
}

func TestResumeChoosesTheOnlyInterruptedCase(t *testing.T) {
	recovery, rollback := Line{Name: "2", State: stateInterrupted}, "2-"+rollbackKind+"-1"
	setup := Line{Name: "1", State: stateInterrupted, Scenario: string(plan.TaskProtect)}
	for name, c := range map[string]struct {
		lines     []Line
		want      string
		ambiguous bool
	}{
		"a setup alone":          {lines: []Line{setup}, want: "1"},
		"an older setup":         {lines: []Line{setup, recovery}, want: "2"},
		"rolled back":            {lines: []Line{recovery, {Name: rollback, State: stateDone}}},
		"rollback not started":   {lines: []Line{recovery, {Name: rollback, State: statePlanned}}, want: "2"},
		"killed in verification": {lines: []Line{{Name: "1", State: stateDone, unverified: true}, {Name: "2", State: statePlanned}}, want: "1"},
		"unverified, but old":    {lines: []Line{{Name: "1", State: stateDone, unverified: true}, {Name: "2", State: statePassed}}},
		"two recoveries":         {lines: []Line{recovery, {Name: "3", State: stateInterrupted}}, ambiguous: true},
	} {
		if got, err := onlyInterrupted(markRolledBack(c.lines)); got != c.want || (err != nil) != c.ambiguous {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
