package report

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Outcome is the result of a case. Its values never change.
type Outcome string

// The outcomes, in the order in which a case passes through them.
const (
	OutcomeEmpty      Outcome = "empty"       // there is no diagnosis
	OutcomeHealthy    Outcome = "healthy"     // no recovery was needed
	OutcomeDiagnosed  Outcome = "diagnosed"   // there is no plan
	OutcomeRefused    Outcome = "refused"     // a recovery would not help
	OutcomeUndecided  Outcome = "undecided"   // there was not enough information
	OutcomePlanned    Outcome = "planned"     // the plan has not started
	OutcomeUnfinished Outcome = "unfinished"  // the run was interrupted
	OutcomeStopped    Outcome = "stopped"     // a step failed
	OutcomeUnverified Outcome = "unverified"  // all steps are done, but verification has not run
	OutcomeNotProven  Outcome = "not-proven"  // verification failed
	OutcomeIncomplete Outcome = "incomplete"  // verification passed, but the plan omits objects that were requested
	OutcomeRecovered  Outcome = "recovered"   // verification passed
	OutcomeRolledBack Outcome = "rolled-back" // the plan rolled back another case
	OutcomeCleanedUp  Outcome = "cleaned-up"  // the plan deleted the old data that another case had kept
)

// Text describes the outcome.
func (o Outcome) Text() i18n.Text {
	switch o {
	case OutcomeEmpty:
		return i18n.Textf("The case directory has no diagnosis yet.")
	case OutcomeHealthy:
		return i18n.Textf("Healthy: no recovery was needed.")
	case OutcomeDiagnosed:
		return i18n.Textf("Diagnosed. There is no plan yet, and nothing was changed.")
	case OutcomeRefused:
		return i18n.Textf("Refused: a recovery would not help here. Nothing was changed.")
	case OutcomeUndecided:
		return i18n.Textf("Undecided: there was not enough information. Nothing was changed.")
	case OutcomePlanned:
		return i18n.Textf("Planned, not started. Nothing was changed.")
	case OutcomeUnfinished:
		return i18n.Textf("Unfinished: the run was interrupted. It can be resumed.")
	case OutcomeStopped:
		return i18n.Textf("Stopped by a failed step. It can be resumed.")
	case OutcomeUnverified:
		return i18n.Textf("All steps are done, but verification has not run yet.")
	case OutcomeNotProven:
		return i18n.Textf("All steps are done, but verification did NOT pass.")
	case OutcomeRecovered:
		return i18n.Textf("Recovered and verified.")
	case OutcomeIncomplete:
		return i18n.Textf("Only partly done.")
	case OutcomeRolledBack:
		return i18n.Textf("Rolled back: the old directories were restored.")
	case OutcomeCleanedUp:
		return i18n.Textf("Cleaned up: the old data kept by an earlier case was deleted.")
	}
	return i18n.Verbatim(string(o))
}

// OutcomeOf derives a case's outcome from its files. It returns OutcomeRecovered only if
// verification passed.
func OutcomeOf(c casefile.Case) Outcome {
	if c.Plan == nil {
		return outcomeWithoutPlan(c)
	}
	rs := groupRuns(c.Journal)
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
	case c.Plan.Undoes != "" && isCleanup(*c.Plan):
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

func outcomeWithoutPlan(c casefile.Case) Outcome {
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

// completed reports whether all steps of a plan were done, not counting a rollback or cleanup.
func (o Outcome) completed() bool {
	return o == OutcomeUnverified || o == OutcomeNotProven || o == OutcomeIncomplete || o == OutcomeRecovered
}

// partial reports whether a plan has started, and has steps left.
func (o Outcome) partial() bool { return o == OutcomeUnfinished || o == OutcomeStopped }

// begun reports whether any step may have run.
func (o Outcome) begun() bool {
	return o.completed() || o.partial() || o == OutcomeRolledBack || o == OutcomeCleanedUp
}
