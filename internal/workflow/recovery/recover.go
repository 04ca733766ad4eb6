// Package recovery implements `salvor recover`, `restore` and `case plan`. Once makes one attempt, and Run
// makes as many as the outage needs.
package recovery

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/evidence"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// Options holds the options of Once.
type Options struct {
	// Case has the approver and the other settings of the run. Once sets its Plan.
	workflow.Case
	gather.Request
	// Tried lists the problems whose plans have just failed. Once makes no plan for one of them again.
	Tried []string
	// Diagnosed is given the diagnosis before the plan is shown. It may be nil. Its error ends the recovery.
	Diagnosed func(workflow.Observation) error
}

// ErrSameProblem is why Once makes no plan for a problem in Options.Tried.
var ErrSameProblem = i18n.Errorf("the same problem is still there")

// NoPlanError reports that a diagnosis led to no plan. The evidence is kept in CaseDir.
type NoPlanError struct {
	error
	Diagnosis diagnose.Diagnosis
	CaseDir   casefile.Directory
}

func (e *NoPlanError) Unwrap() error { return e.error }

// UnfinishedError reports that a recovery made no plan, because an interrupted case is the way on.
type UnfinishedError struct{ Case string }

// Text returns the message.
func (e UnfinishedError) Text() i18n.Text {
	return i18n.Textf("case %s was interrupted, and can be continued", e.Case)
}

// Error implements error.
func (e UnfinishedError) Error() string { return e.Text().String() }

// Hint returns the command that continues the case.
func (e UnfinishedError) Hint() i18n.Text {
	return i18n.Textf("continue with `salvor case resume %s`", e.Case)
}

// Unwrap returns plan.ErrRefused.
func (e UnfinishedError) Unwrap() error { return plan.ErrRefused }

// Once diagnoses a cluster, stages the source, plans, preserves the evidence, and runs
// the plan as a case. It adds the workers that it discovers to fleet. If an interrupted case does
// what is asked for and can be continued, it returns an UnfinishedError instead.
//
// Evidence that the repair could destroy is on disk before the plan is. The rest is collected
// during the approval and the repair, and is complete before verification or any return.
func Once(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, r Options) (workflow.Result, error) {
	request, err := r.Checked(ctx, w, fleet)
	if err != nil {
		return workflow.Result{}, err
	}
	var caseDir casefile.Directory
	var saving sync.WaitGroup
	var journalsErr error
	var copiedTo string
	r.Plan = func(ctx context.Context, name string) (p plan.Plan, err error) {
		collection := evidence.Start(ctx, fleet)
		defer collection.Close()
		planned, err := gather.ForRecovery(ctx, w, fleet, name, request)
		if err != nil {
			return p, err
		}
		seen := planned.Observation
		copiedTo = seen.StagedAt
		if r.Diagnosed != nil {
			if err := r.Diagnosed(seen); err != nil {
				return p, err
			}
		}
		if planned.Continues {
			return p, UnfinishedError{seen.Facts.Unfinished.Name}
		}
		if caseDir, err = w.SaveObservation(name, seen); err != nil {
			return p, err
		}
		if err := collection.Preserve(ctx, fleet, seen.Facts, caseDir); err != nil {
			return p, err
		}
		saving.Go(func() { journalsErr = collection.SaveJournals(ctx) })
		if planned.NoPlan == nil && slices.Contains(r.Tried, seen.Diagnosis.Problem()) {
			planned.NoPlan = ErrSameProblem
		}
		if planned.NoPlan != nil {
			return p, &NoPlanError{planned.NoPlan, seen.Diagnosis, caseDir}
		}
		return planned.Plan, caseDir.Write(casefile.PlanFile, planned.Plan) // `salvor case apply` can run it later
	}
	r.Save = func(plan.Plan) (casefile.Directory, error) { return caseDir, nil }
	r.Progress = afterRun(r.Progress, saving.Wait)
	result, err := w.RunCase(ctx, fleet, r.Case)
	if _, missing := errors.AsType[workflow.MissingFlagError](err); missing && copiedTo != "" && !r.Downgrade {
		keepForNextRun(ctx, w, fleet, result.Plan, copiedTo)
	}
	saving.Wait()
	w.WarnOfEvidence(caseDir, journalsErr)
	if neverRan := result.CaseDir.Dir == ""; neverRan && caseDir.Dir != "" {
		w.WarnOfEvidence(caseDir, evidence.Complete(caseDir))
	}
	result.CaseDir = caseDir
	return result, err
}

// keepForNextRun keeps a plan's snapshot as a dry run does, so that the run with the missing flag need not fetch it.
func keepForNextRun(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, p plan.Plan, snapshot string) {
	if workflow.KeepFetched(ctx, fleet, p.Case, p, true) == nil {
		w.Progress.Print("keeping %s for the next run; `salvor case cleanup %s` deletes it", snapshot, p.Case)
	}
}

// afterRun returns a Case.Progress that also calls f when the run ends. progress may be nil.
func afterRun(progress func(plan.Plan) (func(run.Update), func()), f func()) func(plan.Plan) (func(run.Update), func()) {
	return func(p plan.Plan) (func(run.Update), func()) {
		if progress == nil {
			return nil, f
		}
		update, done := progress(p)
		return update, func() { done(); f() }
	}
}
