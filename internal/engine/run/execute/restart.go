package execute

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
)

type restartComponent struct{ action.RestartComponent }

// done always returns No, because an earlier restart may not have been enough.
func (restartComponent) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

// reenableTimeout is how long the component may take to start again, even if the step is canceled.
const reenableTimeout = 2 * time.Minute

func (a restartComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return nil, err
	}
	stopErr := operate.Disable(ctx, c)
	// Enable the component even if that failed or was canceled, so that it is never left disabled.
	enableCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reenableTimeout)
	defer cancel()
	p, err := operate.Enable(enableCtx, c, operate.Override{})
	if err := errors.Join(stopErr, err); err != nil {
		return nil, err
	}
	return Running{p.PID, p.Since}, nil
}
