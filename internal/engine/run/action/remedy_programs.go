package action

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// KindRunCommand is the Kind of RunCommand.
const KindRunCommand Kind = "run-command"

// RunCommand runs a command of a repair on the step's host, such as swapoff.
type RunCommand cluster.HostCommand

// Kind implements Action.
func (RunCommand) Kind() Kind { return KindRunCommand }

// Risk implements Action.
func (RunCommand) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a RunCommand) Traits() Traits {
	if a.Output != "" || a.StartsNothing { // one with an output only exports something
		return Traits{NonAtomic: true}
	}
	return Traits{NonAtomic: true, MayStart: AllMembers}
}

// Text implements Action.
func (a RunCommand) Text() i18n.Text {
	return i18n.New("action.run-command", "Run `%s`", strings.Join(a.Run, " "))
}

func (a RunCommand) undo() []Action {
	if len(a.Undo) == 0 {
		return nil
	}
	return []Action{RunCommand{Run: a.Undo}}
}

func (RunCommand) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RunCommand) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

// KindRestartUnit is the Kind of RestartUnit.
const KindRestartUnit Kind = "restart-unit"

// RestartUnit restarts a systemd unit on the step's host with its current files. It does not wait.
type RestartUnit struct {
	Unit string `json:"unit"`
	// Pods are static pods to stop first. The restarted kubelet starts them without its crash backoff.
	Pods []string `json:"pods,omitempty"`
	// Bypass is set only for a kubelet.
	Bypass Bypass `json:"bypass,omitzero"`
}

// Kind implements Action.
func (RestartUnit) Kind() Kind { return KindRestartUnit }

// Risk implements Action.
func (RestartUnit) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartUnit) Traits() Traits {
	return Traits{NonAtomic: true, MayStart: AllMembers}
}

// Text implements Action.
func (a RestartUnit) Text() i18n.Text {
	names := append([]string{strings.TrimSuffix(a.Unit, ".service")}, a.Pods...)
	return a.Bypass.describe(i18n.New("action.restart-unit", "Restart %s", strings.Join(names, ", ")))
}

func (a RestartUnit) undo() []Action { return []Action{RestartUnit{Unit: a.Unit, Pods: a.Pods}} }

func (RestartUnit) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RestartUnit) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
	remark, err := a.Bypass.around(ctx, env, func() error { return operate.RestartUnit(ctx, a.Unit) })
	return cmp.Or(result, remark), errors.Join(stopErr, err) // the pods that did stop need the kubelet
}

// KindAwaitProgram is the Kind of AwaitProgram.
const KindAwaitProgram Kind = "await-program"

// AwaitProgram waits until a program on the step's host keeps running.
type AwaitProgram struct {
	Name string `json:"name"`
	// Unit is its systemd unit, or Manifest the path of its static pod.
	Unit     string `json:"unit,omitempty"`
	Manifest string `json:"manifest,omitempty"`
}

// Kind implements Action.
func (AwaitProgram) Kind() Kind { return KindAwaitProgram }

// Risk implements Action.
func (AwaitProgram) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitProgram) Traits() Traits { return Traits{} }

// Text implements Action.
func (a AwaitProgram) Text() i18n.Text {
	return i18n.New("action.await-program", "Wait until %s keeps running", a.Name)
}

func (AwaitProgram) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitProgram) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
