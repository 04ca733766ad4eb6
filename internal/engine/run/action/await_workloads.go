package action

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// KindAwaitWorkloads is the Kind of AwaitWorkloads.
const KindAwaitWorkloads Kind = "await-workloads"

// AwaitWorkloads waits until all pods of the given workloads are ready.
type AwaitWorkloads struct {
	Workloads []worklist.Ref `json:"workloads"`
	// Timeout is how long to wait.
	Timeout cluster.Duration `json:"timeout"`
}

// Kind implements Action.
func (AwaitWorkloads) Kind() Kind { return KindAwaitWorkloads }

// Risk implements Action.
func (AwaitWorkloads) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitWorkloads) Traits() Traits { return Traits{Persists: true} }

// Text implements Action.
func (a AwaitWorkloads) Text() i18n.Text {
	return i18n.New("action.await-workloads",
		"Wait up to %[2]s until the workloads (%[1]d) are ready", len(a.Workloads), time.Duration(a.Timeout).String())
}

func (a AwaitWorkloads) await(ctx context.Context, env Env, limit time.Duration) error {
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

func (a AwaitWorkloads) done(ctx context.Context, env Env) (State, any, error) {
	return stateOf(a.await(ctx, env, 0) == nil), nil, nil
}

func (a AwaitWorkloads) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, a.await(ctx, env, time.Duration(a.Timeout))
}
