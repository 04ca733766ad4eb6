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
	"github.com/salvor-project/salvor/internal/workflow/suspects"
)

// maxPlans limits the plans of one command, in case each repair seems to uncover a new cause.
const maxPlans = 5

// attempt is one diagnosis, and the plan that follows from it.
type attempt struct {
	sess     *session.Session
	approval caserun.Approval
	recovery workflow.Recovery
	// unshown is the diagnosis until it is printed. Its form depends on whether a plan follows it.
	unshown   *workflow.Observation
	diagnosis diagnose.Diagnosis
	result    workflow.Result
	err       error
}

// errNoBetter ends an attempt, so that the repair before it can be undone first.
var errNoBetter = i18n.Errorf("the repair has not helped")

// newAttempt returns an attempt. earlier is the one that has failed before it, or nil.
func newAttempt(sess *session.Session, approval caserun.Approval, r workflow.Recovery, earlier *attempt) *attempt {
	a := &attempt{sess: sess, approval: approval}
	r.Approve, r.Progress = a.approve, sess.UI.ShowProgress
	r.Diagnosed = func(seen workflow.Observation) error {
		if earlier != nil && earlier.result.Plan.IsWorthUndoing() && seen.Diagnosis.IsNoBetterThan(earlier.diagnosis) {
			return errNoBetter
		}
		a.unshown, a.diagnosis = &seen, seen.Diagnosis
		return nil
	}
	a.recovery = r
	return a
}

func (a *attempt) run(ctx context.Context, fleet *rpc.Fleet) {
	a.result, a.err = a.sess.Workflow().Recover(ctx, fleet, a.recovery)
}

func (a *attempt) approve(ctx context.Context, p plan.Plan) (string, error) {
	if seen := a.unshown; seen != nil {
		seen.Diagnosis = seen.Diagnosis.WithPlan()
	}
	write := report.Situation
	if p.Source.ID != "" && !p.Source.Chosen && p.Downgrade == nil { // the operator must see what Salvor recommends instead
		write = report.Diagnosis
	}
	if err := a.showDiagnosis(write); err != nil {
		return "", err
	}
	return caserun.Approver(a.sess.UI, caserun.TextOut(a.sess.UI), a.approval)(ctx, p)
}

// resume finishes the interrupted case that the diagnosis has found. goesOn is true if a new plan must
// follow: the case no longer fits the cluster, or it was a rollback, which recovers nothing.
func (a *attempt) resume(ctx context.Context, name string) (goesOn bool, err error) {
	isRollback := false
	err = resumeCase(ctx, a.sess, name, func(ctx context.Context, p plan.Plan) error {
		isRollback = p.Undoes != ""
		return cmp.Or(a.showDiagnosis(report.Situation), caserun.ConfirmContinuation(ctx, a.sess.UI, p, a.approval))
	})
	if errors.Is(err, workflow.ErrStale) || errors.Is(err, workflow.ErrClosed) {
		a.sess.UI.Noticef("Salvor makes a new plan, because %s.", err)
		return true, err
	}
	return err == nil && isRollback, err
}

// showDiagnosis prints the diagnosis, unless that has been done.
func (a *attempt) showDiagnosis(write diagnosisWriter) error {
	seen, ui := a.unshown, a.sess.UI
	if a.unshown = nil; seen == nil || ui.Format != "text" {
		return nil
	}
	return write(ui.Out, a.sess.RepeatFlagsIn(seen.Diagnosis), seen.Facts, ui.Style())
}

// mayHaveUncoveredCause reports whether a plan has failed that changes no data, so that another can follow it.
func (a *attempt) mayHaveUncoveredCause(ctx context.Context) bool {
	if ctx.Err() != nil || jobs.PromptOf(ctx) != nil { // the web console approves one plan for each job
		return false
	}
	p, stopped := a.result.Plan, new(run.Stopped)
	failed := errors.Is(a.err, workflow.ErrVerdict) || errors.As(a.err, &stopped)
	changesNoData := p.Task == plan.TaskRepair || p.OnlyStarts()
	return failed && changesNoData && a.recovery.Source == cluster.Source{} && len(a.recovery.Tried) < maxPlans-1
}

// showSetback prints why the plan was not enough.
func (a *attempt) showSetback() {
	if ui := a.sess.UI; ui.Format == "text" && a.result.Verdict != nil {
		_ = report.Verdict(ui.Out, *a.result.Verdict, ui.Style()) // the next write fails too
	}
	a.sess.UI.Noticef("That plan was not enough, so Salvor diagnoses the cluster again. To undo it: salvor case rollback %s", a.result.CaseDir.Name())
}

// undo rolls back a repair that has not helped. It returns the summaries of its remedies.
func (a *attempt) undo(ctx context.Context) (remedies []string, err error) {
	a.sess.UI.Noticef("The error is the same as before, so that repair is undone before another is tried.")
	return suspects.Tried(a.diagnosis.Repairs()), rollBackQuietly(ctx, a.sess, a.result.CaseDir.Dir, a.approval)
}

// finish prints the result, and returns the command's error. earlier is the attempt that failed before this one, or nil.
func (a *attempt) finish(ctx context.Context, fleet *rpc.Fleet, earlier *attempt) error {
	ui := a.sess.UI
	var refused *workflow.NoPlanError
	switch {
	case !errors.As(a.err, &refused):
		hasRun := a.result.Verdict != nil || ctx.Err() != nil || errors.As(a.err, new(*run.Stopped))
		if earlier != nil && !hasRun && ui.IsJSON() { // a script must learn what was changed
			a.result = earlier.result
		}
		err := errors.Join(a.showDiagnosis(report.Diagnosis), caserun.ShowResult(ui, a.result), a.err)
		showRewound(ctx, a.sess, fleet, a.result)
		return err
	case earlier != nil:
		return a.finishEarlier(ctx, fleet, earlier)
	}
	canAsk := ui.Interactive() && ui.Format == "text" || jobs.PromptOf(ctx) != nil
	if renewsInstead(a.err, refused.Diagnosis, a.recovery.Source, a.approval, canAsk) {
		renewal, err := renewCertificates(ctx, a.sess, fleet, refused.CaseDir.Name(), certificates.RenewWithin, a.approve)
		if renewal.CaseDir.Dir != "" { // the renewal has started to run
			return err
		}
		if !errors.Is(err, certificates.ErrNoneDue) { // that would exit with 0, although nothing is repaired
			ui.JSON("Diagnosis", a.sess.RepeatFlagsIn(refused.Diagnosis))
			return errors.Join(err, a.showDiagnosis(report.Diagnosis))
		}
	}
	ui.JSON("Diagnosis", a.sess.RepeatFlagsIn(refused.Diagnosis)) // without a plan, the diagnosis is the result
	err := explainNoPlan(a.sess, a.err, a.recovery.Source)
	return errors.Join(err, a.showDiagnosis(diagnosisAbove(err)))
}

// finishEarlier ends the command with the result of the last plan that ran, because no other plan follows it.
func (a *attempt) finishEarlier(ctx context.Context, fleet *rpc.Fleet, earlier *attempt) error {
	r, err := earlier.result, earlier.err
	if errors.Is(a.err, plan.ErrHealthy) && r.Verdict != nil { // it only needed more time
		v, err := a.sess.Workflow().VerifyCase(ctx, fleet, r.CaseDir, r.Plan, workflow.SteadyTimeout)
		if r.Verdict = &v; err != nil {
			return err
		}
		return errors.Join(caserun.ShowResult(a.sess.UI, r), workflow.Outcome(r.CaseDir, r.Plan, v))
	}
	if errors.Is(a.err, plan.ErrHealthy) {
		err = i18n.WithHint(err, "the cluster is healthy now: `salvor case resume %s` completes and verifies the plan", cmdline.QuoteShell(r.CaseDir.Dir))
	}
	if a.sess.UI.IsJSON() {
		return errors.Join(caserun.ShowResult(a.sess.UI, r), err)
	}
	if errors.Is(a.err, workflow.ErrSameProblem) {
		a.sess.UI.Noticef("The same problem is still there, so the plan is not repeated.")
		return err
	}
	return errors.Join(a.showDiagnosis(report.Diagnosis), err)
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
