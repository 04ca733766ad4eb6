package report

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// isCleanup reports whether a plan deletes the old data of another case.
func isCleanup(p plan.Plan) bool { return p.HasStep(action.KindDiscard) }

// keepsOldFiles reports whether a plan keeps the files that it replaces, for a rollback or cleanup.
func keepsOldFiles(p plan.Plan) bool {
	return p.HasStep(action.KindSetAside, action.KindPutFiles, action.KindEditFiles, action.KindReplaceFiles, action.KindRenewCertificates, action.KindSetCertificatesAside)
}

// FollowUp is one thing to do after a case.
type FollowUp struct {
	Text string
	// Commands are the command lines that Text asks for.
	Commands []string
}

func followUp(text string, commands ...string) FollowUp { return FollowUp{text, commands} }

// RunCommand returns the follow-up that only asks for a command.
func (o Options) RunCommand(command string) FollowUp {
	return followUp(o.sayf("Run `%s`.", command), command)
}

// caseCommand returns the command line of a subcommand that takes the name of the case.
func (t builder) caseCommand(subcommand string) string {
	return "salvor " + subcommand + " " + t.c.Name
}

// nextSection lists the follow-up actions, most urgent first.
func (t builder) nextSection(steps []FollowUp) Section {
	s := Section{ID: "next", Title: t.o.sayf("Follow-up actions")}
	var texts []string
	for _, step := range steps {
		texts = append(texts, step.Text)
	}
	s.addChecklist(texts)
	if items := t.prevention(); len(items) > 0 {
		s.Blocks = append(s.Blocks, Block{Text: t.o.sayf("Prevention"), Layout: layoutHeading})
		s.addChecklist(items)
	}
	return s
}

func (t builder) nextSteps() []FollowUp {
	o := t.o
	if t.wasRolledBack() {
		return []FollowUp{o.RunCommand("salvor diagnose")}
	}
	if later := t.overtakenBy(); later != "" {
		return []FollowUp{followUp(o.sayf("Do not continue or undo this case. See `salvor case report %s`.", later), "salvor case report "+later)}
	}
	switch t.outcome {
	case OutcomeHealthy, OutcomeDiagnosed:
		return []FollowUp{o.RunCommand(cmp.Or(t.c.Diagnosis.Next, "salvor status"))}
	case OutcomeRefused, OutcomeUndecided:
		return o.stepsWithoutPlan(*t.c.Diagnosis)
	case OutcomePlanned:
		return []FollowUp{followUp(o.sayf("Review the plan, then run `salvor case apply %s`.", t.c.Name), t.caseCommand("case apply"))}
	case OutcomeStopped, OutcomeUnfinished:
		return []FollowUp{t.stepAfterStop()}
	case OutcomeUnverified:
		return []FollowUp{followUp(o.sayf("Verify the result: `salvor cluster verify %s`.", t.c.Name), t.caseCommand("cluster verify"))}
	case OutcomeNotProven:
		return t.stepsAfterFailure()
	case OutcomeIncomplete:
		return []FollowUp{t.stepAfterOmission()}
	case OutcomeRecovered:
		return t.stepsAfterRecovery()
	}
	return []FollowUp{o.RunCommand("salvor diagnose")}
}

// stepsWithoutPlan returns the advice of a diagnosis, and then its next step.
func (o Options) stepsWithoutPlan(d diagnose.Diagnosis) (out []FollowUp) {
	for _, advice := range o.advice(d.Allowed) {
		out = append(out, followUp(advice))
	}
	if d.Step.Kind != diagnose.StepManual {
		return append(out, o.RunCommand(cmp.Or(d.Next, "salvor diagnose")))
	}
	for _, line := range o.stepLines(d) {
		step := followUp(o.stepLineMarkdown(line))
		if line.command != "" {
			step.Commands = []string{line.command}
		}
		out = append(out, step)
	}
	return out
}

func (t builder) stepAfterStop() FollowUp {
	p, resume := *t.c.Plan, t.caseCommand("case resume")
	if advice := p.Task.Advice(t.c.Name); !advice.IsZero() && p.Undoes == "" {
		step := followUp(t.o.sayf("To continue: %s.", advice), p.Task.Traits().AdviceCommands...)
		if p.Task.Resumable() {
			step.Commands = append(step.Commands, resume)
		}
		return step
	}
	if !canRollBack(p) {
		return followUp(t.o.sayf("Fix the cause, then run `salvor case resume %s`.", t.c.Name), resume)
	}
	return followUp(t.o.sayf("Fix the cause, then run `salvor case resume %[1]s`. To undo the changes instead, run `salvor case rollback %[1]s`.", t.c.Name),
		resume, t.caseCommand("case rollback"))
}

// firstStepAfterSuccess asks for a backup if the existing ones lack the new data or keys.
func (t builder) firstStepAfterSuccess() FollowUp {
	switch p, traits := *t.c.Plan, t.c.Plan.Task.Traits(); {
	case !traits.AfterSuccess.IsZero():
		return followUp(t.o.text(traits.AfterSuccess), traits.AfterCommand)
	case p.Task != "" && (!keepsOldFiles(p) || traits.OnlyAgents):
		return followUp(t.o.sayf("Check the state of the cluster: `salvor status`."), "salvor status")
	case p.Config.Vault == nil: // also in the plans of a healer, whose configuration omits the vault
		return followUp(t.o.sayf("Take a new backup now: `salvor backup`. If you have no vault yet, set one up with `salvor protect`."), "salvor backup", "salvor protect")
	}
	return followUp(t.o.sayf("Take a new backup now: `salvor backup`."), "salvor backup")
}

func (t builder) stepAfterOmission() FollowUp {
	if traits := t.c.Plan.Task.Traits(); !traits.AfterOmission.IsZero() {
		return followUp(t.o.text(traits.AfterOmission), traits.AfterCommand)
	}
	return followUp(t.o.sayf("Fix the cause, then run the same `salvor undelete` command again.")) // its arguments are not stored
}

func (t builder) stepsAfterFailure() []FollowUp {
	out := []FollowUp{followUp(t.o.sayf("Some checks only need more time. Verify again: `salvor cluster verify %s`.", t.c.Name), t.caseCommand("cluster verify"))}
	if t.c.Verdict.DataDiffers() {
		out = []FollowUp{followUp(t.o.sayf("The failed check may mean that there are two histories. Keep clients disconnected until you know the cause.")),
			t.o.RunCommand("salvor diagnose --hash")}
	}
	if t.movedData() {
		out = append(out, followUp(t.o.sayf("Investigate the failing checks before you let clients reconnect. Roll back only if they show that the new data is wrong: `salvor case rollback %s` restores the old data dirs.", t.c.Name),
			t.caseCommand("case rollback")))
	}
	return out
}

func (t builder) stepsAfterRecovery() []FollowUp {
	o, p := t.o, *t.c.Plan
	out := []FollowUp{t.firstStepAfterSuccess()}
	for advice, command := range p.Undeletes() {
		out = append(out, followUp(o.text(advice), command))
	}
	if a, dropped := p.DroppedRewind(); dropped {
		out = append(out, followUp(o.text(DroppedRewind(p)), selection.RestoreCommand(a.Rewind)))
	}
	out = append(out, t.quarantineSteps()...)
	if t.hasLostData() {
		out = append(out, followUp(o.sayf("Check external resources: nodes, volumes and load balancers created after the source was taken may still exist, although the cluster no longer knows them.")))
	}
	switch t.firstScenario() {
	case diagnose.NoSpace:
		out = append(out, followUp(o.sayf("Find what filled the db, or raise the quota, before it happens again.")))
	case diagnose.Stopped:
		out = append(out, followUp(o.sayf("Find out why the members stopped, or they may stop again.")))
	}
	for _, m := range p.LeftOut() {
		if m.Reset {
			out = append(out, followUp(o.sayf("Rejoin %s as a control plane node (`kubeadm join`, or install k3s again), or restore its files (`salvor vault put-back`) and run `salvor recover`.", m.Host),
				"salvor vault put-back", "salvor recover"))
		} else {
			out = append(out, followUp(o.sayf("Keep %s stopped until it has rejoined.", m.Member)))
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

func (t builder) cleanupSteps() (out []FollowUp) {
	cleanup := t.caseCommand("case cleanup")
	switch o, p := t.o, *t.c.Plan; {
	case t.cleanedUpBy != "" || t.wasRolledBack():
	case t.movedData():
		out = append(out, followUp(o.sayf("When you no longer need the old data dirs, run `salvor case cleanup %s`.", t.c.Name), cleanup))
	case p.HasStep(action.KindSetAside):
		out = append(out, followUp(o.sayf("To delete the files that this case has left on the hosts, run `salvor case cleanup %s`.", t.c.Name), cleanup))
	case keepsOldFiles(p):
		out = append(out, followUp(o.sayf("When you no longer need the replaced files, run `salvor case cleanup %s`.", t.c.Name), cleanup))
	}
	return out
}
