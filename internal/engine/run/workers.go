package run

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// restartWorkers restarts kubelets in batches. Its result names the workers that it has reached.
func (r *Runner) restartWorkers(ctx context.Context, a action.RestartWorkers) (json.RawMessage, error) {
	hosts, cfg := r.Workers(ctx, a.Nodes)
	errs := []error{ctx.Err()}
	for batch := range slices.Chunk(hosts, plan.BatchSize) {
		errs = append(errs, wait.Parallel(batch, func(h *rpc.Host) error {
			if _, err := r.performOn(ctx, h, cfg, a.Restart, nil); err != nil {
				return rpc.WithHost(h.Name, err)
			}
			return nil
		})...)
	}
	reached := []string{}
	for _, h := range hosts {
		reached = append(reached, h.Name)
	}
	result, err := json.Marshal(map[string][]string{"reached": reached})
	return result, errors.Join(append(errs, err)...)
}
