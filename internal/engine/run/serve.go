package run

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const methodDo = "do"

// Methods returns all methods that a host serves: the read-only ones of package rpc, and those that
// execute a plan.
func Methods(version string) transport.Methods {
	all := rpc.Methods(version)
	all[methodDo], all[methodBring] = do, stageFiles
	return all
}

// do serves methodDo: it performs one action on this host.
func do(ctx context.Context, raw json.RawMessage, progress func(transport.Progress)) (any, error) {
	p, err := transport.Params[rpc.ActionParams](raw)
	if err != nil {
		return nil, err
	}
	env, a, err := p.Env()
	if err != nil {
		return nil, err
	}
	return execute.Do(ctx, permit.Grant(), env, a, progress)
}

// performOn makes a host perform an action. Its step must already be journaled.
func (r *Runner) performOn(ctx context.Context, h *rpc.Host, cfg cluster.Config, a action.Action, progress func(transport.Progress)) (json.RawMessage, error) {
	c, err := h.Client(ctx)
	if err != nil {
		return nil, err
	}
	params, err := rpc.NewActionParams(cfg, h.Name, r.plan.Case, a)
	if err != nil {
		return nil, err
	}
	var result json.RawMessage
	err = c.Call(ctx, methodDo, params, &result, progress)
	return result, err
}

// PeerMethods returns the methods that a host serves to the healers of other hosts.
func PeerMethods(version string, cfg cluster.Config, me string) transport.Methods {
	return rpc.ForPeers(Methods(version), methodDo, cfg, me)
}
