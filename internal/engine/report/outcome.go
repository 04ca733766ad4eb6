package report

import (
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Outcome is what came of a case, in one word; it is stable.
type Outcome string

// The outcomes, in the order in which a case passes through them.
const (
	OutcomeEmpty      Outcome = "empty"       // there is no diagnosis
	OutcomeHealthy    Outcome = "healthy"     // nothing had to be done
	OutcomeDiagnosed  Outcome = "diagnosed"   // there is no plan
	OutcomeRefused    Outcome = "refused"     // a recovery would not help
	OutcomeUndecided  Outcome = "undecided"   // too little could be observed
	OutcomePlanned    Outcome = "planned"     // the plan was not begun
	OutcomeUnfinished Outcome = "unfinished"  // the run was cut off
	OutcomeStopped    Outcome = "stopped"     // a step failed
	OutcomeUnverified Outcome = "unverified"  // all was done, and there is no verdict
	OutcomeNotProven  Outcome = "not-proven"  // the verdict did not pass
	OutcomeIncomplete Outcome = "incomplete"  // the verdict passed, but the plan omits objects that were requested
	OutcomeRecovered  Outcome = "recovered"   // the verdict passed
	OutcomeRolledBack Outcome = "rolled-back" // the plan took another case back
	OutcomeCleanedUp  Outcome = "cleaned-up"  // the plan removed what another case had left
)

// OutcomeOf judges a case by its files. It calls nothing recovered that no
// verdict has proved.
func OutcomeOf(c casefile.Case) Outcome {
	if c.Plan == nil {
		return withoutPlan(c)
	}
	rs := runs(c.Journal)
	if len(rs) == 0 {
		return OutcomePlanned
	}
	if len(doneSteps(*c.Plan, c.Journal)) < len(c.Plan.Steps) {
		if last := rs[len(rs)-1]; last.Ended.IsZero() {
			return OutcomeUnfinished
		}
		return OutcomeStopped
	}
	switch {
	case c.Plan.Undoes != "" && deletes(*c.Plan):
		return OutcomeCleanedUp
	case c.Plan.Undoes != "":
		return OutcomeRolledBack
	case c.Verdict == nil:
		return OutcomeUnverified
	case !c.Verdict.Passed:
		return OutcomeNotProven
	}
	if _, omits := c.Plan.Omitted(); omits {
		return OutcomeIncomplete
	}
	return OutcomeRecovered
}

func withoutPlan(c casefile.Case) Outcome {
	if c.Diagnosis == nil {
		return OutcomeEmpty
	}
	switch c.Diagnosis.Scenario {
	case diagnose.Healthy:
		return OutcomeHealthy
	case diagnose.CertsExpired, diagnose.Blocked, diagnose.Degraded:
		return OutcomeRefused
	case diagnose.Unreachable:
		return OutcomeUndecided
	}
	return OutcomeDiagnosed
}

func (o Outcome) mark() Mark {
	switch o {
	case OutcomeHealthy, OutcomeRecovered, OutcomeCleanedUp:
		return MarkGood
	case OutcomeNotProven, OutcomeStopped:
		return MarkBad
	case OutcomeDiagnosed, OutcomePlanned, OutcomeEmpty:
		return MarkNone
	case OutcomeUndecided:
		return MarkOpen
	}
	return MarkWarn
}

// carriedOut tells whether all steps were done.
func (o Outcome) carriedOut() bool {
	return o == OutcomeUnverified || o == OutcomeNotProven || o == OutcomeIncomplete || o == OutcomeRecovered
}

// begun tells whether any step may have been done.
func (o Outcome) begun() bool {
	return o.carriedOut() || o == OutcomeUnfinished || o == OutcomeStopped || o == OutcomeRolledBack || o == OutcomeCleanedUp
}
