package command

import (
	"cmp"
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
	"github.com/salvor-project/salvor/internal/workflow/recovery"
)

// recoveryScreen is the recovery.Operator of a terminal, a script and the web console.
type recoveryScreen struct {
	sess     *session.Session
	approval caserun.Approval
	source   cluster.Source
	// prepare runs once the plan of a case is approved. It may be nil.
	prepare func(name string, planned cluster.Config) error
	// unshown is the diagnosis until it is printed. Its form depends on whether a plan follows it.
	unshown *workflow.Observation
	// approvedTrials describes the trials that the last answer has covered.
	approvedTrials []string
}

// Begin implements recovery.Operator.
func (s *recoveryScreen) Begin(fleet *rpc.Fleet) workflow.Case {
	s.unshown = nil
	c := workflow.Case{Name: workflow.NewCase(fleet), Approve: s.approve, Progress: s.sess.UI.ShowProgress}
	if s.prepare != nil {
		c.Prepare = func(context.Context) error { return s.prepare(c.Name, fleet.Config) }
	}
	return c
}

// Diagnosed implements recovery.Operator.
func (s *recoveryScreen) Diagnosed(seen workflow.Observation) { s.unshown = &seen }

func (s *recoveryScreen) approve(ctx context.Context, p plan.Plan) (string, error) {
	seen := s.unshown
	if seen != nil {
		seen.Diagnosis = seen.Diagnosis.WithPlan()
	}
	write := report.Situation
	if p.Source.ID != "" && !p.Source.Chosen && p.Downgrade == nil { // the operator must see what Salvor recommends instead
		write = report.Diagnosis
	}
	if err := s.showDiagnosis(write); err != nil {
		return "", err
	}
	return s.approvePlan(ctx, p, seen)
}

// Resume implements recovery.Operator.
func (s *recoveryScreen) Resume(ctx context.Context, name string) (resumed plan.Plan, err error) {
	err = resumeCase(ctx, s.sess, name, func(ctx context.Context, p plan.Plan) error {
		resumed = p
		return cmp.Or(s.showDiagnosis(report.Situation), caserun.ConfirmContinuation(ctx, s.sess.UI, p, s.approval))
	})
	return resumed, err
}

// showDiagnosis prints the diagnosis, unless that has been done.
func (s *recoveryScreen) showDiagnosis(write diagnosisWriter) error {
	seen, ui := s.unshown, s.sess.UI
	if s.unshown = nil; seen == nil || ui.Format != "text" {
		return nil
	}
	return write(ui.Out, s.sess.RepeatFlagsIn(seen.Diagnosis), seen.Facts, ui.Style())
}

// NotEnough implements recovery.Operator.
func (s *recoveryScreen) NotEnough(a recovery.Attempt) {
	if ui := s.sess.UI; ui.Format == "text" && a.Verdict != nil {
		_ = report.Verdict(ui.Out, *a.Verdict, ui.Style()) // the next write fails too
	}
	s.sess.UI.Noticef("That plan was not enough, so Salvor diagnoses the cluster again. To undo it: salvor case rollback %s", a.CaseDir.Name())
}

// Undo implements recovery.Operator.
func (s *recoveryScreen) Undo(ctx context.Context, a recovery.Attempt) error {
	s.sess.UI.Noticef("The error is the same as before, so that repair is undone before another is tried.")
	approval := s.approval
	approval.InSeries = s.coversTrial(a.Diagnosis)
	return rollBackQuietly(ctx, s.sess, a.CaseDir.Dir, approval)
}

// Finish implements recovery.Operator.
func (s *recoveryScreen) Finish(ctx context.Context, fleet *rpc.Fleet, a recovery.Attempt, earlier *recovery.Attempt) error {
	ui := s.sess.UI
	var refused *recovery.NoPlanError
	switch {
	case !errors.As(a.Err, &refused):
		hasRun := a.Verdict != nil || ctx.Err() != nil || errors.As(a.Err, new(*run.Stopped))
		if earlier != nil && !hasRun && ui.IsJSON() { // a script must learn what was changed
			a.Result = earlier.Result
		}
		err := errors.Join(s.showDiagnosis(report.Diagnosis), caserun.ShowResult(ui, a.Result), a.Err)
		showRewound(ctx, s.sess, fleet, a.Result)
		return err
	case earlier != nil:
		return s.finishEarlier(ctx, fleet, a, earlier)
	}
	canAsk := ui.Interactive() && ui.Format == "text" || jobs.PromptOf(ctx) != nil
	if renewsInstead(a.Err, refused.Diagnosis, s.source, s.approval, canAsk) {
		renewal, err := renewCertificates(ctx, s.sess, fleet, refused.CaseDir.Name(), certificates.RenewWithin, s.approve)
		if renewal.CaseDir.Dir != "" { // the renewal has started to run
			return err
		}
		if !errors.Is(err, certificates.ErrNoneDue) { // that would exit with 0, although nothing is repaired
			ui.JSON("Diagnosis", s.sess.RepeatFlagsIn(refused.Diagnosis))
			return errors.Join(err, s.showDiagnosis(report.Diagnosis))
		}
	}
	ui.JSON("Diagnosis", s.sess.RepeatFlagsIn(refused.Diagnosis)) // without a plan, the diagnosis is the result
	err := explainNoPlan(s.sess, a.Err, s.source)
	return errors.Join(err, s.showDiagnosis(diagnosisAbove(err)))
}

// finishEarlier ends the command with the result of the last plan that ran, because no other plan follows it.
func (s *recoveryScreen) finishEarlier(ctx context.Context, fleet *rpc.Fleet, a recovery.Attempt, earlier *recovery.Attempt) error {
	r, err := earlier.Result, earlier.Err
	if errors.Is(a.Err, plan.ErrHealthy) && r.Verdict != nil { // it only needed more time
		v, err := s.sess.Workflow().VerifyCase(ctx, fleet, r.CaseDir, r.Plan, workflow.SteadyTimeout)
		if r.Verdict = &v; err != nil {
			return err
		}
		return errors.Join(caserun.ShowResult(s.sess.UI, r), workflow.Outcome(r.CaseDir, r.Plan, v))
	}
	if errors.Is(a.Err, plan.ErrHealthy) {
		err = i18n.WithHint(err, "the cluster is healthy now: `salvor case resume %s` completes and verifies the plan", cmdline.QuoteShell(r.CaseDir.Dir))
	}
	if s.sess.UI.IsJSON() {
		return errors.Join(caserun.ShowResult(s.sess.UI, r), err)
	}
	if errors.Is(a.Err, recovery.ErrSameProblem) {
		s.sess.UI.Noticef("The same problem is still there, so the plan is not repeated.")
		return err
	}
	return errors.Join(s.showDiagnosis(report.Diagnosis), err)
}

// renewsInstead reports whether a recovery that was refused because of expired certificates continues
// with their renewal.
func renewsInstead(refusal error, d diagnose.Diagnosis, source cluster.Source, approval caserun.Approval, canAsk bool) bool {
	if d.Scenario != diagnose.CertsExpired || !errors.Is(refusal, plan.ErrRefused) {
		return false
	}
	if !approval.Preapproved() {
		return canAsk
	}
	// A script takes exit code 0 to mean that the cluster is recovered, from the source that it named.
	// A renewal restores no data and changes no address.
	return source == cluster.Source{} && d.Level.Data == diagnose.D0 && len(d.Moves) == 0
}
