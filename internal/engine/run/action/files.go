package action

import (
	"context"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// KindPutFiles names PutFiles.
const KindPutFiles Kind = "put-files"

// PutFiles writes files whose contents were brought to the machine before. What stands
// in their place is copied aside first; of every other file it keeps off.
type PutFiles struct {
	// Files are those that it writes, as they are to be.
	Files []hostfiles.Entry `json:"files"`
	// From is the folder with their contents, each named by its digest. It goes when all
	// are in their place.
	From string `json:"from"`
	// Aside is the folder below which what is replaced is kept, with its whole path.
	Aside string `json:"aside"`
}

// PutFilesResult is the result of PutFiles and TakeFilesBack.
type PutFilesResult struct {
	Files []hostfiles.State `json:"files"`
}

// Kind implements Action.
func (PutFiles) Kind() Kind { return KindPutFiles }

// Risk implements Action.
func (PutFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (PutFiles) Traits() Traits {
	return Traits{Completes: KindStopKubelet, Spare: Dispensable, Lasts: true, Partly: true}
}

// Text implements Action.
func (a PutFiles) Text() i18n.Text { return i18n.New("action.put-files", len(a.Files), a.Aside) }

// undo brings back what was there, and keeps what was put.
func (a PutFiles) undo() []Action { return []Action{TakeFilesBack{Files: a.Files, Aside: a.Aside}} }

// done: all files are as they are to be, and their contents are kept nowhere else.
func (a PutFiles) done(context.Context, Env) (State, any, error) {
	if left, err := exists(a.From); err != nil || left {
		return No, nil, err
	}
	found, err := hostfiles.Compare(a.Files)
	if err != nil {
		return Unsure, nil, err
	}
	for _, f := range found {
		if f.Standing != hostfiles.Same {
			return No, nil, nil
		}
	}
	return Yes, PutFilesResult{found}, nil
}

// do may be interrupted between two files: the next time it passes over those that are in
// their place, and does not set its own aside.
func (a PutFiles) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if err := env.bare(ctx); err != nil {
		return nil, err
	}
	out, err := install.Put(a.Files, a.From, a.Aside, func(n int) { progress(int64(n), int64(len(a.Files)), "files") })
	if err != nil {
		return nil, err
	}
	if err := operate.ReloadUnits(ctx); err != nil {
		return nil, err
	}
	return PutFilesResult{out}, os.RemoveAll(a.From)
}

// bare makes sure that no etcd runs on this machine, and that no kubelet can start one
// while its files are written: it may have come back with the machine.
func (env Env) bare(ctx context.Context) error {
	for _, m := range env.Config.Members {
		if m.Host != env.Host {
			continue
		}
		m.Run.Systemd = "" // what counts is the process table
		f, err := node.Find(ctx, m)
		if err != nil {
			return err
		}
		if f.Running {
			return i18n.Errorf("process %d runs member %s of etcd on %s: this would take the files away on which it stands", f.PID, m.Name, env.Host)
		}
	}
	if _, ok := env.Config.Node(env.Host); !ok {
		return nil
	}
	if state, _, err := (StopKubelet{}).done(ctx, env); err != nil || state == Yes {
		return err
	}
	_, err := StopKubelet{}.do(ctx, env, nil)
	return err
}

// KindTakeFilesBack names TakeFilesBack.
const KindTakeFilesBack Kind = "take-files-back"

// TakeFilesBack takes back what was put: what was replaced returns, and what was put is
// kept beside it.
type TakeFilesBack struct {
	Files []hostfiles.Entry `json:"files"`
	Aside string            `json:"aside"`
	// Live does it under programs that run.
	Live bool `json:"live,omitempty"`
}

// Kind implements Action.
func (TakeFilesBack) Kind() Kind { return KindTakeFilesBack }

// Risk implements Action.
func (TakeFilesBack) Risk() Risk { return RiskLow }

// Traits implements Action.
func (TakeFilesBack) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (a TakeFilesBack) Text() i18n.Text {
	return i18n.New("action.take-files-back", len(a.Files), a.Aside)
}

// done: nothing of what was put is in its place.
func (a TakeFilesBack) done(context.Context, Env) (State, any, error) {
	if !hostfiles.TakenBack(a.Files) {
		return No, nil, nil
	}
	return Yes, note{"nothing of what was put is in its place"}, nil
}

func (a TakeFilesBack) undone() string { return a.Aside + ".undone" }

func (a TakeFilesBack) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if !a.Live {
		if err := env.bare(ctx); err != nil {
			return nil, err
		}
	}
	out, err := install.TakeBack(a.Files, a.Aside, a.undone())
	if err != nil || a.Live {
		return PutFilesResult{out}, err
	}
	return PutFilesResult{out}, operate.ReloadUnits(ctx)
}

// KindStopKubelet names StopKubelet.
const KindStopKubelet Kind = "stop-kubelet"

// StopKubelet stops the kubelet of the step's host; its pods run on. It starts again with
// the machine, or with whoever starts it.
type StopKubelet struct{}

// Kind implements Action.
func (StopKubelet) Kind() Kind { return KindStopKubelet }

// Risk implements Action.
func (StopKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StopKubelet) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (StopKubelet) Text() i18n.Text { return i18n.New("action.stop-kubelet") }

func (StopKubelet) undo() []Action { return []Action{StartKubelet{}} }

// done: it does not run, nor is it about to.
func (StopKubelet) done(ctx context.Context, env Env) (State, any, error) {
	n, err := env.node()
	if err != nil {
		return Unsure, nil, err
	}
	unit, err := node.KubeletUnit(ctx, n)
	if err != nil {
		return Unsure, nil, err
	}
	switch unit {
	case "active", "activating", "reloading":
		return No, nil, nil
	}
	return Yes, Stopped{Note: "the kubelet is " + unit, Idle: true}, nil
}

func (StopKubelet) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	if err := operate.StopKubelet(ctx, n); err != nil {
		return nil, i18n.Errorf("%w; nothing was written there", err)
	}
	return Stopped{Note: "stopped"}, nil
}

// KindStartKubelet names StartKubelet.
const KindStartKubelet Kind = "start-kubelet"

// StartKubelet starts the kubelet of the step's host and does not wait for it: on a machine
// that was installed anew it has nothing to be well with.
type StartKubelet struct{}

// Kind implements Action.
func (StartKubelet) Kind() Kind { return KindStartKubelet }

// Risk implements Action.
func (StartKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StartKubelet) Traits() Traits { return Traits{Spare: Dispensable} }

// Text implements Action.
func (StartKubelet) Text() i18n.Text { return i18n.New("action.start-kubelet") }

func (StartKubelet) done(ctx context.Context, env Env) (State, any, error) {
	switch stopped, result, err := (StopKubelet{}).done(ctx, env); stopped {
	case No:
		return Yes, note{"it runs"}, nil
	case Yes:
		return No, nil, nil
	default:
		return stopped, result, err
	}
}

func (StartKubelet) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	return note{"started"}, operate.StartKubelet(ctx, n)
}
