package action

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
)

// KindRestartComponent is the Kind of RestartComponent.
const KindRestartComponent Kind = "restart-component"

// RestartComponent restarts a control plane component on the step's host immediately, without the
// kubelet's crash backoff.
type RestartComponent struct {
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (RestartComponent) Kind() Kind { return KindRestartComponent }

// Risk implements Action.
func (RestartComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartComponent) Traits() Traits {
	return Traits{Optional: AlwaysOptional, NonAtomic: true, MayStart: KubeletMembers}
}

// Text implements Action.
func (a RestartComponent) Text() i18n.Text {
	return i18n.New("action.restart-component", "Restart %s", a.Role)
}

func (a RestartComponent) undo() []Action { return []Action{a} }

// done always returns No, because an earlier restart may not have been enough.
func (RestartComponent) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// reenableTimeout is how long the component may take to start again, even if the step is canceled.
const reenableTimeout = 2 * time.Minute

func (a RestartComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
