package workflow

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow/evidence"
)

// Recovery holds the options of Recover.
type Recovery struct {
	// Case has the approver and the other settings of the run. Recover sets its Plan.
	Case
	// Source is where the data comes from. The zero value takes the recommended candidate.
	Source cluster.Source
	// Restore puts the cluster at Source even if it is healthy.
	Restore bool
	// Downgrade also returns the control plane to the version of Source, which is a backup in the vault.
	Downgrade bool
	// Fresh makes a new plan even if an interrupted case could be continued.
	Fresh bool
	// Tried lists the problems whose plans have just failed. Recover makes no plan for one of them again.
	Tried []string
	// Diagnosed is given the diagnosis before the plan is shown. It may be nil. Its error ends the recovery.
	Diagnosed func(Observation) error
}

// ErrSameProblem is why Recover makes no plan for a problem in Recovery.Tried.
var ErrSameProblem = i18n.Errorf("the same problem is still there")

// NoPlanError reports that a diagnosis led to no plan. The evidence is kept in CaseDir.
type NoPlanError struct {
	error
	Diagnosis diagnose.Diagnosis
	CaseDir   casefile.Directory
}

func (e *NoPlanError) Unwrap() error { return e.error }

// Recover diagnoses a cluster, stages the source, plans, preserves the evidence, and runs
// the plan as a case. It adds the workers that it discovers to fleet. If an interrupted case does
// what is asked for and can be continued, it returns an UnfinishedError instead.
//
// Evidence that the repair could destroy is on disk before the plan is. The rest is collected
// during the approval and the repair, and is complete before verification or any return.
func (w *Workflow) Recover(ctx context.Context, fleet *rpc.Fleet, r Recovery) (Result, error) {
	r.Source = w.originIfRemoved(ctx, fleet, r.Source)
	point, err := recoveryPointOf(r.Source)
	if err != nil {
		return Result{}, err
	}
	var caseDir casefile.Directory
	var saving sync.WaitGroup
	var journalsErr error
	var copiedTo string
	r.Plan = func(ctx context.Context, name string) (p plan.Plan, err error) {
		collection := evidence.Start(ctx, fleet)
		defer collection.Close()
		g := w.planning(fleet, name, needs.State{Goal: needs.ForRecovery, Source: r.Source, Rewind: r.Restore || !point.IsEnd(), Downgrade: r.Downgrade})
		g.choices.Repair, g.mayContinue = true, !r.Fresh
		err = g.gather(ctx)
		*fleet = *g.fleet // the case runs on the added workers too, and the caller closes them
		if err != nil {
			return p, err
		}
		seen := g.observation()
		copiedTo = seen.StagedAt
		if r.Diagnosed != nil {
			if err := r.Diagnosed(seen); err != nil {
				return p, err
			}
		}
		if g.Continues {
			return p, UnfinishedError{seen.Facts.Unfinished.Name}
		}
		if caseDir, err = w.SaveObservation(name, seen); err != nil {
			return p, err
		}
		if err := collection.Preserve(ctx, fleet, seen.Facts, caseDir); err != nil {
			return p, err
		}
		saving.Go(func() { journalsErr = collection.SaveJournals(ctx) })
		if g.noPlan == nil && slices.Contains(r.Tried, seen.Diagnosis.Problem()) {
			g.noPlan = ErrSameProblem
		}
		if g.noPlan != nil {
			return p, &NoPlanError{g.noPlan, seen.Diagnosis, caseDir}
		}
		return g.Plan, caseDir.Write(casefile.PlanFile, g.Plan) // `salvor case apply` can run it later
	}
	r.Save = func(plan.Plan) (casefile.Directory, error) { return caseDir, nil }
	r.Progress = afterRun(r.Progress, saving.Wait)
	result, err := w.RunCase(ctx, fleet, r.Case)
	if _, missing := errors.AsType[MissingFlagError](err); missing && copiedTo != "" && !r.Downgrade {
		w.keepForNextRun(ctx, fleet, result.Plan, copiedTo)
	}
	saving.Wait()
	w.warnOfEvidence(caseDir, journalsErr)
	if neverRan := result.CaseDir.Dir == ""; neverRan && caseDir.Dir != "" {
		w.warnOfEvidence(caseDir, evidence.Complete(caseDir))
	}
	result.CaseDir = caseDir
	return result, err
}

// keepForNextRun keeps a plan's snapshot as a dry run does, so that the run with the missing flag need not fetch it.
func (w *Workflow) keepForNextRun(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, snapshot string) {
	if keepFetched(ctx, fleet, p.Case, p, true) == nil {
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
