package run

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/host"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/run/action"
	"github.com/salvor-project/salvor/internal/run/internal/permit"
)

const methodDo = "do"

// Methods are all that a host answers: what package remote asks of it, which changes
// nothing, and what carries out a plan.
func Methods(version string) host.Methods {
	all := remote.Methods(version)
	all[methodDo], all[methodBring] = do, bring
	return all
}

func do(ctx context.Context, raw json.RawMessage, progress func(host.Progress)) (any, error) {
	p, err := host.Params[remote.ActionParams](raw)
	if err != nil {
		return nil, err
	}
	env, a, err := p.Env()
	if err != nil {
		return nil, err
	}
	return action.Do(ctx, permit.Give(), env, a, func(done, total int64, unit string) {
		progress(host.Progress{Done: done, Total: total, Unit: unit})
	})
}

// act has the step's host carry its action out, after the step was journaled.
func (r *Runner) act(ctx context.Context, s plan.Step, progress func(host.Progress)) (json.RawMessage, error) {
	h, err := r.Fleet.Host(s.Host)
	if err != nil {
		return nil, err
	}
	c, err := h.Client(ctx)
	if err != nil {
		return nil, err
	}
	params, err := remote.NewActionParams(r.plan.Config, h.Name, r.plan.Case, s.Action)
	if err != nil {
		return nil, err
	}
	var result json.RawMessage
	return result, c.Call(ctx, methodDo, params, &result, progress)
}

// PeerMethods are those for the healers of other machines.
func PeerMethods(version string, cfg cluster.Config, me string) host.Methods {
	return remote.ForPeers(Methods(version), methodDo, cfg, me)
}
