package action

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
)

// KindRestartComponent names RestartComponent.
const KindRestartComponent Kind = "restart-component"

// RestartComponent stops a process of the control plane on the step's host and lets it run
// again at once, without the pause that a kubelet makes after crashes.
type RestartComponent struct {
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (RestartComponent) Kind() Kind { return KindRestartComponent }

// Risk implements Action.
func (RestartComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartComponent) Traits() Traits { return Traits{Spare: Dispensable, Partly: true} }

// Text implements Action.
func (a RestartComponent) Text() i18n.Text { return i18n.New("action.restart-component", a.Role) }

func (a RestartComponent) undo() []Action { return []Action{a} }

// done: one that was started anew may have to be so again.
func (RestartComponent) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// releaseLimit is how long a process may take to run again, whoever waits for it.
const releaseLimit = 2 * time.Minute

func (a RestartComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return nil, err
	}
	stopped := operate.Disable(ctx, c)
	// Whatever became of that: it is not left disabled.
	free, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseLimit)
	defer cancel()
	p, err := operate.Enable(free, c, operate.Override{})
	if err := errors.Join(stopped, err); err != nil {
		return nil, err
	}
	return Running{p.PID, p.Since}, nil
}
