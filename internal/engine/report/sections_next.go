package report

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// isCleanup reports whether a plan deletes the old data of another case.
func isCleanup(p plan.Plan) bool { return p.HasStep(action.KindDiscard) }

// keepsOldFiles reports whether a plan keeps the files that it replaces, for a rollback or cleanup.
func keepsOldFiles(p plan.Plan) bool {
	return p.HasStep(action.KindSetAside, action.KindPutFiles, action.KindEditFiles, action.KindReplaceFiles, action.KindRenewCertificates, action.KindSetCertificatesAside)
}

// nextSection lists the follow-up actions, most urgent first.
func (t builder) nextSection() Section {
	s := Section{ID: "next", Title: t.o.sayf("Follow-up actions")}
	s.addChecklist(t.nextSteps())
	if items := t.prevention(); len(items) > 0 {
		s.Blocks = append(s.Blocks, Block{Text: t.o.sayf("Prevention"), Layout: layoutHeading})
		s.addChecklist(items)
	}
	return s
}

func (t builder) nextSteps() []string {
	o := t.o
	if t.wasRolledBack() {
		return []string{o.sayf("Run `%s`.", "salvor diagnose")}
	}
	if later := t.overtakenBy(); later != "" {
		return []string{o.sayf("Do not continue or undo this case. See `salvor case report %s`.", later)}
	}
	switch t.outcome {
	case OutcomeHealthy, OutcomeDiagnosed:
		return []string{o.sayf("Run `%s`.", cmp.Or(t.c.Diagnosis.Next, "salvor status"))}
	case OutcomeRefused, OutcomeUndecided:
		if t.c.Diagnosis.Step.Kind == diagnose.StepManual {
			return append(o.advice(t.c.Diagnosis.Allowed), o.stepMarkdown(*t.c.Diagnosis)...)
		}
		return append(o.advice(t.c.Diagnosis.Allowed), o.sayf("Run `%s`.", cmp.Or(t.c.Diagnosis.Next, "salvor diagnose")))
	case OutcomePlanned:
		return []string{o.sayf("Review the plan, then run `salvor case apply %s`.", t.c.Name)}
	case OutcomeStopped, OutcomeUnfinished:
		return []string{t.stepAfterStop()}
	case OutcomeUnverified:
		return []string{o.sayf("Verify the result: `salvor cluster verify %s`.", t.c.Name)}
	case OutcomeNotProven:
		return t.stepsAfterFailure()
	case OutcomeIncomplete:
		return []string{t.stepAfterOmission()}
	case OutcomeRecovered:
		return t.stepsAfterRecovery()
	}
	return []string{o.sayf("Run `%s`.", "salvor diagnose")}
}

func (t builder) stepAfterStop() string {
	p := *t.c.Plan
	if advice := p.Task.Advice(t.c.Name); !advice.IsZero() && p.Undoes == "" {
		return t.o.sayf("To continue: %s.", advice)
	}
	if !canRollBack(p) {
		return t.o.sayf("Fix the cause, then run `salvor case resume %s`.", t.c.Name)
	}
	return t.o.sayf("Fix the cause, then run `salvor case resume %[1]s`. To undo the changes instead, run `salvor case rollback %[1]s`.", t.c.Name)
}

// firstStepAfterSuccess asks for a backup if the existing ones lack the new data or keys.
func (t builder) firstStepAfterSuccess() string {
	switch p, traits := *t.c.Plan, t.c.Plan.Task.Traits(); {
	case !traits.AfterSuccess.IsZero():
		return t.o.text(traits.AfterSuccess)
	case p.Task != "" && (!keepsOldFiles(p) || traits.OnlyAgents):
		return t.o.sayf("Check the state of the cluster: `salvor status`.")
	case p.Config.Vault == nil: // also in the plans of a healer, whose configuration omits the vault
		return t.o.sayf("Take a new backup now: `salvor backup`. If you have no vault yet, set one up with `salvor protect`.")
	}
	return t.o.sayf("Take a new backup now: `salvor backup`.")
}

func (t builder) stepAfterOmission() string {
	if next := t.c.Plan.Task.Traits().AfterOmission; !next.IsZero() {
		return t.o.text(next)
	}
	return t.o.sayf("Fix the cause, then run the same `salvor undelete` command again.")
}

func (t builder) stepsAfterFailure() []string {
	out := []string{t.o.sayf("Some checks only need more time. Verify again: `salvor cluster verify %s`.", t.c.Name)}
	if t.c.Verdict.DataDiffers() {
		out = []string{t.o.sayf("The failed check may mean that there are two histories. Keep clients disconnected until you know the cause."),
			t.o.sayf("Run `%s`.", "salvor diagnose --hash")}
	}
	if t.movedData() {
		out = append(out, t.o.sayf("Investigate the failing checks before you let clients reconnect. Roll back only if they show that the new data is wrong: `salvor case rollback %s` restores the old data dirs.", t.c.Name))
	}
	return out
}

func (t builder) stepsAfterRecovery() []string {
	o, p := t.o, *t.c.Plan
	out := []string{t.firstStepAfterSuccess()}
	out = append(out, o.renderAll(p.UndeleteAdvice())...)
	if warning := DroppedRewind(p); !warning.IsZero() {
		out = append(out, o.text(warning))
	}
	out = append(out, t.quarantineSteps()...)
	if t.hasLostData() {
		out = append(out, o.sayf("Check external resources: nodes, volumes and load balancers created after the source was taken may still exist, although the cluster no longer knows them."))
	}
	switch t.firstScenario() {
	case diagnose.NoSpace:
		out = append(out, o.sayf("Find what filled the db, or raise the quota, before it happens again."))
	case diagnose.Stopped:
		out = append(out, o.sayf("Find out why the members stopped, or they may stop again."))
	}
	for _, m := range p.LeftOut() {
		if m.Reset {
			out = append(out, o.sayf("Rejoin %s as a control plane node (`kubeadm join`, or install k3s again), or restore its files (`salvor vault put-back`) and run `salvor recover`.", m.Host))
		} else {
			out = append(out, o.sayf("Keep %s stopped until it has rejoined.", m.Member))
		}
	}
	for _, a := range t.incident.attempts() {
		out = append(out, a.cleanupSteps()...)
	}
	return out
}

// firstScenario returns the scenario with which the incident began.
func (t builder) firstScenario() diagnose.Scenario {
	if first := t.incident.first(); first.isIncident() {
		return first.diagnosis.Scenario
	}
	return t.c.Plan.Scenario
}

func (t builder) cleanupSteps() (out []string) {
	switch o, p := t.o, *t.c.Plan; {
	case t.cleanedUpBy != "" || t.wasRolledBack():
	case t.movedData():
		out = append(out, o.sayf("When you no longer need the old data dirs, run `salvor case cleanup %s`.", t.c.Name))
	case p.HasStep(action.KindSetAside):
		out = append(out, o.sayf("To delete the files that this case has left on the hosts, run `salvor case cleanup %s`.", t.c.Name))
	case keepsOldFiles(p):
		out = append(out, o.sayf("When you no longer need the replaced files, run `salvor case cleanup %s`.", t.c.Name))
	}
	return out
}
