package execute

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

type runCommand struct{ action.RunCommand }

func (runCommand) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a runCommand) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if len(a.Run) == 0 {
		return nil, i18n.Errorf("the step has no command")
	}
	if err := env.checkMembersHaveData(); err != nil && !a.StartsNothing { // a kubelet in a crash loop starts etcd as soon as it can
		return nil, err
	}
	if a.Output != "" {
		const largestImage = 512 << 20 // a control plane's images are a third of that
		if err := diskspace.CheckForRecovery(filepath.Dir(a.Output), largestImage); err != nil {
			return nil, err
		}
	}
	return nil, operate.Run(ctx, a.Run)
}

type restartUnit struct{ action.RestartUnit }

func (restartUnit) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a restartUnit) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if err := env.checkMembersHaveData(); err != nil {
		return nil, err
	}
	var result any
	var stopErr error
	if n, _ := env.Config.Node(env.Host); len(a.Pods) > 0 {
		// An attempt fails if the kubelet removes the same pod meanwhile.
		stopErr = wait.Retry(ctx, 30*time.Second, time.Second, func() error {
			err := operate.StopStaticPods(ctx, n.Socket(), a.Pods)
			if errors.Is(err, operate.ErrNoRuntime) { // a rollback may have broken it again, and a repair's verification checks it
				result, err = note{err.Error()}, nil
			}
			return err
		})
	}
	remark, err := withBypass(ctx, a.Bypass, env, func() error { return operate.RestartUnit(ctx, a.Unit) })
	return cmp.Or(result, remark), errors.Join(stopErr, err) // the pods that did stop need the kubelet
}

type awaitProgram struct{ action.AwaitProgram }

func (awaitProgram) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a awaitProgram) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if a.Unit+a.Manifest == "" {
		defined, err := node.ReadDefinitions("", env.Host)
		i := slices.IndexFunc(defined.Pods, func(p node.StaticPod) bool { return p.Name == a.Name })
		if i < 0 {
			return nil, cmp.Or(err, i18n.Errorf("no static pod runs %s", a.Name))
		}
		a.Manifest = defined.Pods[i].File
	}
	return nil, env.startWatch(a.Name, cluster.Component{Systemd: a.Unit, StaticPod: a.Manifest}).During(ctx, func(ctx context.Context) error {
		for range wait.UpTo(ctx, distro.PodStartTimeout, 500*time.Millisecond) {
			p, err := setup.Host{Config: env.Config, Name: env.Host}.Inspect(ctx, cluster.Program{Name: a.Name, Unit: a.Unit, Manifest: a.Manifest})
			if err != nil || p.Running() && time.Since(p.Since) > chain.CrashTime {
				return err
			}
		}
		return cmp.Or(ctx.Err(), i18n.Errorf("%s still does not keep running; `salvor diagnose` shows its error", a.Name))
	})
}

// startWatch returns the watch for a program on this host.
func (env Env) startWatch(program string, run cluster.Component) node.StartWatch {
	w := node.StartWatch{Program: program, Unit: run.Systemd}
	if n, _ := env.Config.Node(env.Host); run.StaticPod != "" {
		w.Kubelet = n.Unit()
	}
	return w
}
