package execute

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
)

type awaitLink struct{ action.AwaitLink }

func (awaitLink) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

const (
	// linkSettleTime is how long a link may stay broken while none of its pods is starting. It covers a controller's
	// reaction, a readiness probe's period and the update of the Service rules.
	linkSettleTime = 15 * time.Second
	// linkTimeout also covers the download of an image. What is undecided then is left to the canary.
	linkTimeout = 3 * time.Minute
)

func (a awaitLink) do(ctx context.Context, env Env, _ Progress) (any, error) {
	settlingSince := time.Now()
	for range wait.UpTo(ctx, linkTimeout, time.Second) {
		asked := time.Now()
		h := local.Observe(ctx, env.Config, env.Host, "")
		links := chain.OfHost(env.Config, h).Links
		i := slices.IndexFunc(links, func(l chain.Link) bool { return l.Name == a.Link })
		isStarting := slices.ContainsFunc(h.Node.Objects.Value.Workloads.Value.AddOns, func(p cluster.AddOnPod) bool { return p.Link == a.Link && p.Starting })
		switch {
		case i >= 0 && links[i].State.Passed():
			return nil, nil
		case isStarting:
			settlingSince = time.Now()
		case asked.Sub(settlingSince) < linkSettleTime:
		case i >= 0 && links[i].State == chain.Broken:
			return nil, i18n.Errorf("the repair has not helped: %s", links[i].Why)
		default: // this host cannot tell
			return nil, nil
		}
	}
	return nil, ctx.Err()
}
