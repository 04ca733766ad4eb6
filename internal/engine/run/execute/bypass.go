package execute

import (
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
)

// withBypass runs a restart of the kubelet. A bypass only saves time, so its failure is not the step's. The
// result then is a note with the reason.
func withBypass(ctx context.Context, b action.Bypass, env Env, restart func() error) (any, error) {
	stale := operate.EndBypass(ctx) // one that a killed run has left
	if b.IsZero() {
		return nil, errors.Join(stale, restart())
	}
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	awaitRead, err := operate.BeginBypass(ctx, n, b.Kubeconfig, b.Server)
	if err != nil {
		return note{"the load balancer was not bypassed: " + err.Error()}, restart()
	}
	if err = restart(); err == nil {
		awaitRead()
	}
	if endErr := operate.EndBypass(ctx); endErr != nil {
		return note{"the changed kubeconfig stays mounted for up to a minute: " + endErr.Error()}, err
	}
	return nil, err
}
