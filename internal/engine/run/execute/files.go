package execute

import (
	"context"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

type putFiles struct{ action.PutFiles }

// done checks that all files match, and that the staging directory is gone.
func (a putFiles) done(context.Context, Env) (action.State, any, error) {
	if staged, err := exists(a.From); err != nil || staged {
		return action.No, nil, err
	}
	found, err := hostfiles.Compare(a.Files)
	if err != nil {
		return action.Unsure, nil, err
	}
	for _, f := range found {
		if f.Standing != hostfiles.Same {
			return action.No, nil, nil
		}
	}
	return action.Yes, action.PutFilesResult{Files: found}, nil
}

// do can be interrupted between two files. The next call skips the files that are already installed,
// so it never copies its own files aside.
func (a putFiles) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if err := env.prepareToWrite(ctx); err != nil {
		return nil, err
	}
	out, err := install.Put(a.Files, a.From, a.Aside, func(n int) { progress.count(int64(n), int64(len(a.Files)), "files") })
	if err != nil {
		return nil, err
	}
	if err := operate.ReloadUnits(ctx); err != nil {
		return nil, err
	}
	return action.PutFilesResult{Files: out}, os.RemoveAll(a.From)
}

// prepareToWrite checks that no etcd is running on this host, and stops the kubelet so that it cannot
// start one while files are written. A reboot may have started the kubelet again.
func (env Env) prepareToWrite(ctx context.Context) error {
	for _, m := range env.Config.Members {
		if m.Host != env.Host {
			continue
		}
		m.Run.Systemd = "" // check the process table, not the unit
		f, err := node.Find(ctx, m)
		if err != nil {
			return err
		}
		if f.Running {
			return i18n.Errorf("process %d is running etcd member %s on %s, so its files cannot be replaced", f.PID, m.Name, env.Host)
		}
	}
	if _, ok := env.Config.Node(env.Host); !ok {
		return nil
	}
	if state, _, err := (stopKubelet{action.StopKubelet{}}).done(ctx, env); err != nil || state == action.Yes {
		return err
	}
	_, err := stopKubelet{action.StopKubelet{}}.do(ctx, env, nil)
	return err
}

type takeFilesBack struct{ action.TakeFilesBack }

func (a takeFilesBack) done(context.Context, Env) (action.State, any, error) {
	if !hostfiles.NoneInPlace(a.Files) {
		return action.No, nil, nil
	}
	return action.Yes, note{"none of the installed files is still in place"}, nil
}

func (a takeFilesBack) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if !a.Live {
		if err := env.prepareToWrite(ctx); err != nil {
			return nil, err
		}
	}
	out, err := install.Undo(a.Files, a.Aside, a.Aside+".undone")
	if err != nil || a.Live {
		return action.PutFilesResult{Files: out}, err
	}
	return action.PutFilesResult{Files: out}, operate.ReloadUnits(ctx)
}

type stopKubelet struct{ action.StopKubelet }

func (stopKubelet) done(ctx context.Context, env Env) (action.State, any, error) {
	n, err := env.node()
	if err != nil {
		return action.Unsure, nil, err
	}
	unit, err := node.KubeletUnit(ctx, n)
	if err != nil {
		return action.Unsure, nil, err
	}
	switch unit {
	case "active", "activating", "reloading":
		return action.No, nil, nil
	}
	return action.Yes, action.Stopped{Note: "the kubelet is " + unit, Idle: true}, nil
}

func (stopKubelet) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	if err := operate.StopKubelet(ctx, n); err != nil {
		return nil, i18n.Errorf("%w; nothing was written on that host", err)
	}
	return action.Stopped{Note: "stopped"}, nil
}

type startKubelet struct{ action.StartKubelet }

func (startKubelet) done(ctx context.Context, env Env) (action.State, any, error) {
	stopped, result, err := stopKubelet{action.StopKubelet{}}.done(ctx, env)
	switch stopped {
	case action.No:
		return action.Yes, note{"running"}, nil
	case action.Yes:
		return action.No, nil, nil
	default:
		return stopped, result, err
	}
}

func (startKubelet) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	return note{"started"}, operate.StartKubelet(ctx, n)
}
