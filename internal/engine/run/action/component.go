package action

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Running is the result of steps that leave a process running.
type Running struct {
	PID   int       `json:"pid"`
	Since time.Time `json:"since"`
}

func (env Env) node() (cluster.Node, error) {
	n, ok := env.Config.Node(env.Host)
	if !ok {
		return n, i18n.Errorf("host %s is not a node in salvor.yaml", env.Host)
	}
	return n, nil
}

func (env Env) runtime(ctx context.Context) (*cri.Client, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	return cri.Dial(ctx, node.RuntimeSocket(n))
}

func (env Env) component(r cluster.Role) (node.Component, error) {
	n, err := env.node()
	if err != nil {
		return node.Component{}, err
	}
	if n.Component(r) == (cluster.Component{}) {
		return node.Component{}, i18n.Errorf("salvor.yaml has no %s on host %s", r, env.Host)
	}
	return node.OfNode(n, r), nil
}

// memberPod returns the static pod of a member on this host. ok is false if the member is not a static pod.
func (env Env) memberPod(m cluster.Member) (c node.Component, ok bool, err error) {
	if m.Run.StaticPod == "" {
		return c, false, nil
	}
	n, err := env.node()
	if err != nil {
		return c, true, i18n.Errorf("%s is a static pod: %w", m.Name, err)
	}
	return node.OfMember(m, n), true, nil
}

func disabledState(ctx context.Context, c node.Component) (State, any, error) {
	down, err := c.Down(ctx)
	switch {
	case err != nil:
		return Unsure, nil, err
	case !down:
		return No, nil, nil
	}
	return Yes, note{"disabled"}, nil
}

// KindDisableComponent is the Kind of DisableComponent.
const KindDisableComponent Kind = "fence-component"

// DisableComponent stops a control plane component on the step's host and prevents it from starting,
// even after a reboot. It is done once the process, port and sandbox are gone. It also succeeds if the
// component is not running.
type DisableComponent struct {
	Role cluster.Role `json:"role"`
	// Kill gives the component no time to finish its requests.
	Kill bool `json:"kill,omitempty"`
}

// Kind implements Action.
func (DisableComponent) Kind() Kind { return KindDisableComponent }

// Risk implements Action.
func (DisableComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a DisableComponent) Traits() Traits {
	return Traits{Stops: Process{Role: a.Role}, Optional: AlwaysOptional}
}

// Text implements Action.
func (a DisableComponent) Text() i18n.Text {
	return i18n.New("action.fence-component",
		"Disable the manifest or unit of %s, and wait until its process, port and sandbox are gone", a.Role)
}

func (a DisableComponent) done(ctx context.Context, env Env) (State, any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return Unsure, nil, err
	}
	return disabledState(ctx, c)
}

func (a DisableComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return nil, err
	}
	disable := operate.Disable
	if a.Kill {
		disable = operate.DisableNow
	}
	if err := disable(ctx, c); err != nil {
		return nil, err
	}
	return note{"disabled"}, nil
}

// KindEnableComponent is the Kind of EnableComponent.
const KindEnableComponent Kind = "release-component"

// EnableComponent enables a control plane component on the step's host and waits until it is running.
// It also succeeds if the component is already running.
type EnableComponent struct {
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (EnableComponent) Kind() Kind { return KindEnableComponent }

// Risk implements Action.
func (EnableComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a EnableComponent) Traits() Traits {
	return Traits{Enables: Process{Role: a.Role}, Starts: true, Optional: AlwaysOptional, MayStart: KubeletMembers}
}

// Text implements Action.
func (a EnableComponent) Text() i18n.Text {
	return i18n.New("action.release-component", "Re-enable %s", a.Role)
}

// done checks that the component is enabled and has been running for a few seconds, because a process
// that has just started may be about to crash.
func (a EnableComponent) done(ctx context.Context, env Env) (State, any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return Unsure, nil, err
	}
	disabled, err := c.Disabled()
	if err != nil {
		return Unsure, nil, err
	}
	t, err := c.Traces(ctx)
	switch {
	case err != nil:
		return Unsure, nil, err
	case disabled, !t.Process.Running, time.Since(t.Process.Since) < 5*time.Second:
		return No, nil, nil
	}
	return Yes, Running{t.Process.PID, t.Process.Since}, nil
}

// do enables the component. A missing manifest is only noted in the result, except for an API server,
// because it was already missing before the plan.
func (a EnableComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return nil, err
	}
	p, err := operate.Enable(ctx, c, operate.Override{})
	if errors.Is(err, node.ErrNoManifest) && a.Role != cluster.RoleAPIServer {
		return note{err.Error()}, nil
	}
	if err != nil {
		return nil, err
	}
	return Running{p.PID, p.Since}, nil
}

func (env Env) restartKubelet(ctx context.Context, b Bypass) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	remark, err := b.around(ctx, env, func() error { return operate.RestartKubelet(ctx, n) })
	if err != nil {
		return nil, err
	}
	p, err := operate.AwaitKubelet(ctx, n)
	if err != nil || remark != nil {
		return remark, err
	}
	return Running{p.PID, p.Since}, nil
}
