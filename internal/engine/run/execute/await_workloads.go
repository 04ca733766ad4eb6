package execute

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

type awaitWorkloads struct{ action.AwaitWorkloads }

func (a awaitWorkloads) await(ctx context.Context, env Env, limit time.Duration) error {
	c, err := env.api()
	if err != nil {
		return err
	}
	defer c.Close()
	return wait.Retry(ctx, limit, time.Second, func() error {
		const shown = 20
		problems, err := recreate.NewAPI(c).Unready(ctx, a.Workloads)
		if len(problems) > 0 {
			return i18n.Errorf("workloads that are not ready after %s (%d): %w", limit, len(problems), errors.Join(problems[:min(len(problems), shown)]...))
		}
		return err
	})
}

func (a awaitWorkloads) done(ctx context.Context, env Env) (action.State, any, error) {
	return stateOf(a.await(ctx, env, 0) == nil), nil, nil
}

func (a awaitWorkloads) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, a.await(ctx, env, time.Duration(a.Timeout))
}
