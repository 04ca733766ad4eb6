package execute

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/node"
)

// rebootedState returns Yes once the host has left a boot session, and the current session.
func rebootedState(planned action.BootSession) (action.State, any, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	now := action.BootSession{Boot: strings.TrimSpace(string(id))}
	return stateOf(now != planned), now, err
}

type halt struct{ action.Halt }

func (a halt) done(context.Context, Env) (action.State, any, error) {
	return rebootedState(a.BootSession)
}

func (a halt) do(ctx context.Context, env Env, _ Progress) (_ any, err error) {
	for _, c := range env.componentsWithRole(a.Role) {
		err = errors.Join(err, env.halt(ctx, c))
	}
	return nil, err
}

func (env Env) componentsWithRole(role cluster.Role) (out []node.Component) {
	n, isNode := env.Config.Node(env.Host)
	for _, m := range env.Config.Members {
		if role == action.RoleEtcd && m.Host == env.Host {
			c := node.OfMember(m, n)
			c.Run.Systemd = m.Run.Systemd
			out = append(out, c)
		}
	}
	switch {
	case role == action.RoleKubelet && isNode && n.Kubelet != cluster.NoKubelet:
		return []node.Component{{Run: cluster.Component{Systemd: n.Unit()}}}
	case n.Component(role) != (cluster.Component{}):
		return []node.Component{node.OfNode(n, role)}
	}
	return out
}

// halt stops a component's unit or pod without disabling it.
func (env Env) halt(ctx context.Context, c node.Component) error {
	if c.Run.StaticPod == "" {
		return operate.HaltUnit(ctx, c.Run.Systemd)
	}
	_, pod, err := c.Manifest()
	if err != nil {
		return err
	}
	runtime, err := env.runtime(ctx)
	if err != nil {
		return err
	}
	defer runtime.Close()
	grace := 5 * time.Second // an API server would wait a minute for its watchers
	if c.Member != nil {
		grace = 20 * time.Second
	}
	return operate.StopPod(ctx, runtime, c.InRuntime(pod), grace)
}

type haltPods struct{ action.HaltPods }

func (a haltPods) done(context.Context, Env) (action.State, any, error) {
	return rebootedState(a.BootSession)
}

func (a haltPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer runtime.Close()
	all, err := runtime.Pods(ctx)
	var uids []string
	for _, p := range all {
		if !p.Static && !slices.Contains(a.Except, p.UID) {
			uids = append(uids, p.UID)
		}
	}
	killed, failed := operate.HaltPods(ctx, runtime, uids, time.Duration(a.Grace))
	if a.Wave == "stateful" {
		err = errors.Join(err, operate.Flush(ctx, max(time.Duration(a.Grace), 30*time.Second)))
	}
	return action.Killed{Pods: killed}, errors.Join(err, failed)
}

type switchOff struct{ action.SwitchOff }

func (a switchOff) done(context.Context, Env) (action.State, any, error) {
	return rebootedState(a.BootSession)
}

func (a switchOff) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	if a.Reboot {
		return nil, operate.SwitchOff(ctx, "reboot")
	}
	return nil, operate.SwitchOff(ctx, "poweroff")
}
