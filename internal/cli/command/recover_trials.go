package command

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// trialOf returns the undo of a diagnosis, if its repair does nothing else.
func trialOf(d diagnose.Diagnosis) (trial i18n.Text, isTrial bool) {
	repairs := d.Repairs()
	if len(repairs) == 0 || slices.ContainsFunc(repairs, func(o diagnose.Outage) bool { return !o.Undoes || len(o.Repair) > 1 }) {
		return trial, false
	}
	return repairs[0].Repair[0], true
}

// coversTrial reports whether the operator has approved the repair of a diagnosis, and its rollback, with a series.
func (s *recoveryScreen) coversTrial(d diagnose.Diagnosis) bool {
	trial, isTrial := trialOf(d)
	return isTrial && slices.Contains(s.approvedTrials, trial.String())
}

// approvePlan shows a plan and asks for its approval. At a terminal, one answer covers the trials that may follow it.
func (s *recoveryScreen) approvePlan(ctx context.Context, p plan.Plan, seen *workflow.Observation) (string, error) {
	ui, approval := s.sess.UI, s.approval
	asksAtTerminal := seen != nil && ui.Interactive() && !approval.Preapproved() && jobs.PromptOf(ctx) == nil
	if approval.InSeries = asksAtTerminal && s.coversTrial(seen.Diagnosis); asksAtTerminal && !approval.InSeries {
		s.approvedTrials = s.showSeries(*seen) // a refusal ends the recovery
	}
	return caserun.Approver(ui, caserun.TextOut(ui), approval)(ctx, p)
}

// showSeries lists the trial of a diagnosis and those that may follow it, if there are any, and returns them.
func (s *recoveryScreen) showSeries(seen workflow.Observation) []string {
	trial, isTrial := trialOf(seen.Diagnosis)
	if !isTrial || len(seen.Facts.Suspects.Value.Later) == 0 {
		return nil
	}
	series := append([]i18n.Text{trial}, seen.Facts.Suspects.Value.Later...)
	s.sess.UI.Noticef("Your answer covers these trials. Salvor stops at the first that helps, and takes the others back:")
	for i, t := range series {
		s.sess.UI.Noticef("  %d. %s", i+1, t)
	}
	return i18n.Strings(series)
}
