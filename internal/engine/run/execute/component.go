package execute

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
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

func disabledState(ctx context.Context, c node.Component) (action.State, any, error) {
	down, err := c.Down(ctx)
	switch {
	case err != nil:
		return action.Unsure, nil, err
	case !down:
		return action.No, nil, nil
	}
	return action.Yes, note{"disabled"}, nil
}

type disableComponent struct{ action.DisableComponent }

func (a disableComponent) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return action.Unsure, nil, err
	}
	return disabledState(ctx, c)
}

func (a disableComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

type enableComponent struct{ action.EnableComponent }

// done checks that the component is enabled and has been running for a few seconds, because a process
// that has just started may be about to crash.
func (a enableComponent) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.component(a.Role)
	if err != nil {
		return action.Unsure, nil, err
	}
	disabled, err := c.Disabled()
	if err != nil {
		return action.Unsure, nil, err
	}
	t, err := c.Traces(ctx)
	switch {
	case err != nil:
		return action.Unsure, nil, err
	case disabled, !t.Process.Running, time.Since(t.Process.Since) < 5*time.Second:
		return action.No, nil, nil
	}
	return action.Yes, Running{t.Process.PID, t.Process.Since}, nil
}

// do enables the component. A missing manifest is only noted in the result, except for an API server,
// because it was already missing before the plan.
func (a enableComponent) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

func (env Env) restartKubelet(ctx context.Context, b action.Bypass) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	var requested time.Time
	old, _ := node.Kubelet(ctx, n) // the restart reports the same error
	remark, err := withBypass(ctx, b, env, func() error {
		defer func() { requested = time.Now() }()
		return operate.RestartKubelet(ctx, n)
	})
	if err != nil {
		return nil, err
	}
	p, err := operate.AwaitKubelet(ctx, n, old.PID)
	if err != nil || remark != nil {
		return remark, err
	}
	if p.Since.Before(requested) { // /proc can date a process a second too early, when the old kubelet still ran
		p.Since = requested
	}
	return Running{p.PID, p.Since}, nil
}
