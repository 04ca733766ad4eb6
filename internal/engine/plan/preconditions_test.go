package plan

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestDegradedClusterGetsAPlanForComponentsLeftDisabled(t *testing.T) {
	d := diagnose.Diagnosis{Scenario: diagnose.Degraded, Findings: []rules.Finding{{Code: rules.LeftDisabled}}}
	if err := checkScenario(cluster.Facts{}, d, Choices{}); !errors.Is(err, ErrRefused) {
		t.Errorf("the case can still enable them: got %v, want %v", err, ErrRefused)
	}
	d.Step.Salvor.Verb = diagnose.VerbRecover
	if err := checkScenario(cluster.Facts{}, d, Choices{}); err != nil {
		t.Errorf("only a recovery can enable them: got %v", err)
	}
}

func TestUncomparedDataIsCopiedOnlyOnRequest(t *testing.T) {
	for name, c := range map[string]struct {
		compared    bool
		why, source string
		want        error
	}{
		"compared":      {true, "", "", nil},
		"not attempted": {false, "", "", nil},
		"failed":        {false, "timeout", "", ErrInsufficientFacts},
		"accepted":      {false, "timeout", "quorum", nil},
	} {
		m := servingAt(oldCluster, 100)
		m.Live.Value.CommonHash.OK, m.Live.Value.CommonHash.Why = c.compared, c.why
		in := inputs{facts: factsWith(m), choices: Choices{Source: c.source}}
		in.diag.Members = []diagnose.MemberState{{Name: "m1", State: cluster.StateServing}}
		if err := in.checkCompared(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestRestoreIsRefusedIfOldDataMayKeepServing(t *testing.T) {
	healthy := diagnose.Diagnose(stories.Serving().Facts)
	for name, c := range map[string]struct {
		state                          cluster.State
		gone, silent, hidden, unlisted bool
		want                           error
	}{
		"serving":                 {state: cluster.StateServing},
		"unreachable":             {state: cluster.StateUnknown, want: ErrInsufficientFacts},
		"declared gone":           {state: cluster.StateUnknown, gone: true},
		"a quorum may be hidden":  {state: cluster.StateServing, hidden: true, want: ErrInsufficientFacts},
		"only its WAL is unread":  {state: cluster.StateUnknown, silent: true, hidden: true},
		"a voter is not included": {state: cluster.StateUnknown, silent: true, unlisted: true, want: ErrInsufficientFacts},
	} {
		d, f := healthy, cluster.Facts{Config: cluster.Config{Hosts: []cluster.Host{{Name: "h1", Gone: c.gone}}}}
		d.Members = []diagnose.MemberState{{Name: "m1", Host: "h1", State: c.state, UnknownButSilent: c.silent}}
		if c.hidden {
			d.Level.Availability = diagnose.TUnknown
		}
		if c.unlisted {
			d.Findings = []rules.Finding{{Code: rules.VoterNotConfigured}}
		}
		if err := checkRestorable(f, d, Choices{}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestDependsOnDiagnosis(t *testing.T) {
	for name, c := range map[string]struct {
		plan Plan
		want bool
	}{
		"recovery":               {Plan{}, true},
		"repair":                 {Plan{Task: TaskRepair}, true},
		"another task":           {Plan{Task: TaskProtect}, false},
		"rollback of a recovery": {Plan{Case: "c-rollback-1", Undoes: "c"}, true},
		"rollback of a repair":   {Plan{Case: "c-rollback-1", Undoes: "c", Task: TaskRepair}, false},
		"cleanup":                {Plan{Case: "c-cleanup-1", Undoes: "c"}, false},
	} {
		if got := c.plan.DependsOnDiagnosis(); got != c.want {
			t.Errorf("%s: DependsOnDiagnosis = %t, want %t", name, got, c.want)
		}
	}
}

func TestRepairIsStaleAfterAnUpgradeOrAMemberChange(t *testing.T) {
	down := []diagnose.MemberState{{State: cluster.StateUnknown}}
	for name, c := range map[string]struct {
		now  diagnose.Diagnosis
		want bool
	}{
		"unchanged":       {diagnose.Diagnosis{Members: down}, true},
		"an upgrade runs": {diagnose.Diagnosis{Members: down, Findings: []rules.Finding{{Code: rules.UpgradeRunning}}}, false},
		"a member serves": {diagnose.Diagnosis{Members: []diagnose.MemberState{{State: cluster.StateServing}}}, false},
	} {
		if got := SameOutage(diagnose.Diagnosis{Members: down}, c.now); got != c.want {
			t.Errorf("%s: SameOutage = %t, want %t", name, got, c.want)
		}
	}
}
