package workflow

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// Recovery holds the options of Recover.
type Recovery struct {
	// Case has the approver and the other settings of the run. Recover sets its Plan.
	Case
	// Source is where the data comes from. The zero value takes the recommended candidate.
	Source cluster.Source
	// Restore puts the cluster at Source even if it is healthy.
	Restore bool
	// Diagnosed is given the diagnosis before the plan is made. It may be nil.
	Diagnosed func(Observation) error
}

// NoPlanError reports that a diagnosis led to no plan. The evidence is kept in CaseDir.
type NoPlanError struct {
	error
	Diagnosis diagnose.Diagnosis
	CaseDir   casefile.Directory
}

func (e *NoPlanError) Unwrap() error { return e.error }

// Recover diagnoses a cluster, stages the source, preserves the evidence, plans, and runs
// the plan as a case. It adds the workers that it discovers to fleet.
func (w *Workflow) Recover(ctx context.Context, fleet *rpc.Fleet, r Recovery) (Result, error) {
	var caseDir casefile.Directory
	r.Plan = func(ctx context.Context, name string) (p plan.Plan, err error) {
		st := stager{w, fleet, name}
		seen, source, err := st.stage(ctx, w.Diagnose(ctx, fleet), r)
		if err != nil {
			return p, err
		}
		seen = st.withWorkers(ctx, seen, source)
		if r.Diagnosed != nil {
			if err := r.Diagnosed(seen); err != nil {
				return p, err
			}
		}
		if caseDir, err = w.BeginCase(ctx, fleet, name, seen); err != nil {
			return p, err
		}
		if p, err = w.Plan(ctx, fleet, seen, name, source); err != nil {
			return p, &NoPlanError{err, seen.Diagnosis, caseDir}
		}
		return p, caseDir.Write(casefile.PlanFile, p) // `salvor apply` can run it later
	}
	r.Save = func(plan.Plan) (casefile.Directory, error) { return caseDir, nil }
	result, err := w.RunCase(ctx, fleet, r.Case)
	result.CaseDir = caseDir
	return result, err
}
