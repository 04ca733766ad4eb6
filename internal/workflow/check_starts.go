package workflow

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// checkStarts applies the start check to a plan that was made without a diagnosis, so that it is refused
// before it has stopped anything. A host that cannot tell now checks each step when it runs.
func (w *Workflow) checkStarts(ctx context.Context, fleet *rpc.Fleet, p plan.Plan) error {
	if p.Task.IsIncident() || p.Task == plan.TaskPowerOn { // the hosts of the latter are off, and start etcd when they boot
		return nil
	}
	return p.CheckStarts(func(m cluster.Member) cluster.NextStart {
		h, err := fleet.Host(m.Host)
		if err != nil {
			return cluster.NextStart{}
		}
		ctx, cancel := timelimit.WithTimeout(ctx, w.ObserveTimeout())
		defer cancel()
		answer, _ := h.Probe(ctx, fleet.Config, rpc.ProbeRequest{Member: m.Name, Start: true})
		return answer.Start.Value
	})
}

// keepData makes a task that starts members save the data that a leader could overwrite.
func (w *Workflow) keepData(ctx context.Context, fleet *rpc.Fleet, p plan.Plan) (plan.Plan, error) {
	startsMember := slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Action.Kind() == action.KindStartMember })
	if !startsMember || p.Task.IsIncident() || p.Undoes != "" {
		return p, nil
	}
	now := Observe(ctx, fleet, w.ObserveTimeout(), observe.HashNone)
	if err := ctx.Err(); err != nil {
		return p, err
	}
	return p.KeepingData(now.Facts, now.Diagnosis)
}
