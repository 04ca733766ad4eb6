package gather

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Request says what a recovery is to do.
type Request struct {
	// Source is where the data comes from. The zero value takes the recommended candidate.
	Source cluster.Source
	// Restore puts the cluster at Source even if it is healthy.
	Restore bool
	// Downgrade also returns the control plane to the version of Source, which is a backup in the vault.
	Downgrade bool
	// Fresh makes a new plan even if an interrupted case could be continued.
	Fresh bool
}

// Checked returns the request with a source that still exists, or an error if its recovery point is invalid.
func (r Request) Checked(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) (Request, error) {
	r.Source = originIfRemoved(ctx, w, fleet, r.Source)
	point, err := recoveryPointOf(r.Source)
	r.Restore = r.Restore || !point.IsEnd()
	return r, err
}

// Planned is the result of ForRecovery.
type Planned struct {
	workflow.Observation
	Plan plan.Plan
	// NoPlan is why there is no plan, or nil.
	NoPlan error
	// Continues is true if Facts.Unfinished does what was requested, and can be continued.
	Continues bool
}

// ForRecovery diagnoses a cluster, stages the source and plans a case. It adds the workers that it discovers to fleet.
func ForRecovery(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseName string, r Request) (Planned, error) {
	g := planning(w, fleet, caseName, needs.State{Goal: needs.ForRecovery, Source: r.Source, Rewind: r.Restore, Downgrade: r.Downgrade})
	g.choices.Repair, g.mayContinue = true, !r.Fresh
	err := g.gather(ctx)
	*fleet = *g.fleet // the case runs on the added workers too, and the caller closes them
	if err != nil {
		return Planned{}, err
	}
	return Planned{Observation: g.observation(), Plan: g.Plan, NoPlan: g.noPlan, Continues: g.Continues}, nil
}
