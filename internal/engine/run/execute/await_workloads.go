package execute

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

type awaitWorkloads struct{ action.AwaitWorkloads }

// limitWithoutNodes ends the wait early in a cluster in which no pod can be scheduled.
const limitWithoutNodes = 15 * time.Second

// unready describes the workloads that are not ready. next has the pods whose deletion brings them closer to that.
func (a awaitWorkloads) unready(ctx context.Context, api *recreate.API) (problems []error, next []recreate.Object, err error) {
	if problems, err = api.Unready(ctx, a.Workloads); err != nil || !a.ReplacesPods {
		return problems, nil, err
	}
	for _, r := range a.Workloads {
		outdated, due, err := api.KeptPods(ctx, r, slices.Contains(a.Restarted, r))
		if err != nil {
			return nil, nil, err
		}
		if next = append(next, due...); len(outdated) > 0 {
			problems = append(problems, i18n.Errorf("%s: these pods are not replaced yet: %s", r, strings.Join(outdated, ", ")))
		}
	}
	return problems, next, nil
}

func (a awaitWorkloads) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.api()
	if err != nil {
		return action.No, nil, err
	}
	defer c.Close()
	problems, _, err := a.unready(ctx, recreate.NewAPI(c))
	return stateOf(err == nil && len(problems) == 0), nil, nil
}

func (a awaitWorkloads) do(ctx context.Context, env Env, progress Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	api, limit := recreate.NewAPI(c), time.Duration(a.Timeout)
	if nodes, _, err := api.Count(ctx, "/api/v1/nodes"); a.ReplacesPods && err == nil && nodes == 0 {
		limit = min(limit, limitWithoutNodes)
	}
	return nil, wait.Retry(ctx, limit, time.Second, func() error {
		const shown = 20
		problems, next, err := a.unready(ctx, api)
		for _, pod := range next {
			uid, version := recreate.Identity(pod.Body)
			err = errors.Join(err, api.Delete(ctx, pod.Path(), uid, version))
		}
		if len(problems) == 0 {
			return err
		}
		progress(transport.Progress{Obstacle: new(i18n.ErrorText(problems[0]))})
		return i18n.Errorf("workloads that are not ready after %s (%d): %w", limit, len(problems), errors.Join(append(problems[:min(len(problems), shown)], err)...))
	})
}
