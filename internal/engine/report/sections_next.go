package report

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

func checkMark(r casefile.Outcome) Mark {
	switch r {
	case casefile.Passed:
		return MarkGood
	case casefile.Failed:
		return MarkBad
	case casefile.NotApplicable:
		return MarkNone
	}
	return MarkOpen
}

// isCleanup reports whether a plan deletes the old data of another case.
func isCleanup(p plan.Plan) bool { return p.HasStep(action.KindDiscard) }

// keepsOldFiles reports whether a plan keeps the files that it replaces, for a rollback or cleanup.
func keepsOldFiles(p plan.Plan) bool {
	return p.HasStep(action.KindSetAside, action.KindPutFiles, action.KindReplaceFiles, action.KindRenewCertificates)
}

// nextSection lists the next steps, most urgent first.
func (t builder) nextSection() Section {
	s := Section{ID: "next"}
	o := t.o
	switch t.outcome {
	case OutcomeEmpty, OutcomeRolledBack, OutcomeCleanedUp:
		s.addItems([]string{o.say("next.command", "salvor diagnose")})
	case OutcomeHealthy, OutcomeDiagnosed:
		s.addItems([]string{o.say("next.command", t.c.Diagnosis.Next)})
	case OutcomeRefused, OutcomeUndecided:
		s.addItems(append(o.advice(t.c.Diagnosis.Allowed), o.say("next.command", "salvor diagnose")))
	case OutcomePlanned:
		s.addItems([]string{o.say("next.apply", t.c.Name)})
	case OutcomeStopped, OutcomeUnfinished:
		s.addItems([]string{o.say("next.resume", t.c.Name)})
	case OutcomeUnverified:
		s.addItems([]string{o.say("next.verify", t.c.Name)})
	case OutcomeNotProven:
		s.addItems(t.stepsAfterFailure())
	case OutcomeIncomplete:
		s.addItems([]string{t.stepAfterOmission()})
	case OutcomeRecovered:
		s.addItems(t.stepsAfterRecovery())
	}
	return s
}

func (t builder) stepAfterOmission() string {
	if t.c.Plan.Task == plan.TaskVelero {
		return t.o.text(i18n.Textf("If you need the data of these PVCs, fix the cause and run `salvor volumes restore` again."))
	}
	return t.o.say("next.omitted")
}

func (t builder) stepsAfterFailure() []string {
	out := []string{t.o.say("next.verify-again", t.c.Name)}
	if t.c.Verdict.DataDiffers() {
		out = []string{t.o.say("next.watch"), t.o.say("next.command", "salvor diagnose --hash")}
	}
	if keepsOldFiles(*t.c.Plan) {
		out = append(out, t.o.say("next.failed", t.c.Name))
	}
	return out
}

func (t builder) stepsAfterRecovery() []string {
	o, p := t.o, *t.c.Plan
	out := []string{o.say("next.backup")}
	if p.Quarantines() {
		out = append(out, o.say("next.quarantine"))
	}
	if !p.Loss.NoneKnown() {
		out = append(out, o.say("next.external"))
	}
	switch p.Scenario {
	case diagnose.NoSpace:
		out = append(out, o.say("next.quota"))
	case diagnose.Stopped:
		out = append(out, o.say("next.restarts"))
	}
	for _, m := range p.LeftOut() {
		if m.Reset {
			out = append(out, o.say("next.reset", m.Host))
		} else {
			out = append(out, o.say("next.left-out", m.Member))
		}
	}
	if keepsOldFiles(p) {
		out = append(out, o.say("next.cleanup", t.c.Name))
	}
	return out
}
