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

// KindPutFiles is the Kind of PutFiles.
const KindPutFiles Kind = "put-files"

// PutFiles installs files whose contents were already copied to the host. A file that it replaces is
// copied aside first. It touches no other files.
type PutFiles struct {
	// Files describes the files to write.
	Files []hostfiles.Entry `json:"files"`
	// From is the directory with the contents, each named by its digest. It is deleted once all
	// files are installed.
	From string `json:"from"`
	// Aside is the directory under which replaced files are kept, with their full paths.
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
	return Traits{Completes: KindStopKubelet, Optional: AlwaysOptional, Persists: true, NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a PutFiles) Text() i18n.Text {
	return i18n.New("action.put-files",
		"Install %d {file|files}; the {file it replaces is|files they replace are} kept in %s", len(a.Files), a.Aside)
}

// undo restores the previous files, and keeps copies of the installed ones.
func (a PutFiles) undo() []Action { return []Action{TakeFilesBack{Files: a.Files, Aside: a.Aside}} }

// done checks that all files match, and that the staging directory is gone.
func (a PutFiles) done(context.Context, Env) (State, any, error) {
	if staged, err := exists(a.From); err != nil || staged {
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

// do can be interrupted between two files. The next call skips the files that are already installed,
// so it never copies its own files aside.
func (a PutFiles) do(ctx context.Context, env Env, progress Progress) (any, error) {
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
	return PutFilesResult{out}, os.RemoveAll(a.From)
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
	if state, _, err := (StopKubelet{}).done(ctx, env); err != nil || state == Yes {
		return err
	}
	_, err := StopKubelet{}.do(ctx, env, nil)
	return err
}

// KindTakeFilesBack is the Kind of TakeFilesBack.
const KindTakeFilesBack Kind = "take-files-back"

// TakeFilesBack undoes the installation of files. It restores the replaced files, and keeps copies
// of the installed ones.
type TakeFilesBack struct {
	Files []hostfiles.Entry `json:"files"`
	Aside string            `json:"aside"`
	// Live restores the files while the components keep running.
	Live bool `json:"live,omitempty"`
}

// Kind implements Action.
func (TakeFilesBack) Kind() Kind { return KindTakeFilesBack }

// Risk implements Action.
func (TakeFilesBack) Risk() Risk { return RiskLow }

// Traits implements Action.
func (TakeFilesBack) Traits() Traits {
	return Traits{Optional: AlwaysOptional, WritesSetup: true}
}

// Text implements Action.
func (a TakeFilesBack) Text() i18n.Text {
	return i18n.New("action.take-files-back", "Remove %d installed {file|files} and restore the originals from %s", len(a.Files), a.Aside)
}

func (a TakeFilesBack) done(context.Context, Env) (State, any, error) {
	if !hostfiles.NoneInPlace(a.Files) {
		return No, nil, nil
	}
	return Yes, note{"none of the installed files is still in place"}, nil
}

func (a TakeFilesBack) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if !a.Live {
		if err := env.prepareToWrite(ctx); err != nil {
			return nil, err
		}
	}
	out, err := install.Undo(a.Files, a.Aside, a.Aside+".undone")
	if err != nil || a.Live {
		return PutFilesResult{out}, err
	}
	return PutFilesResult{out}, operate.ReloadUnits(ctx)
}

// KindStopKubelet is the Kind of StopKubelet.
const KindStopKubelet Kind = "stop-kubelet"

// StopKubelet stops the kubelet on the step's host. Its pods keep running. The kubelet is not
// disabled, so it starts again after a reboot.
type StopKubelet struct{}

// Kind implements Action.
func (StopKubelet) Kind() Kind { return KindStopKubelet }

// Risk implements Action.
func (StopKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StopKubelet) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (StopKubelet) Text() i18n.Text {
	return i18n.New("action.stop-kubelet", "Stop the kubelet; pods keep running")
}

func (StopKubelet) undo() []Action { return []Action{StartKubelet{}} }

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
		return nil, i18n.Errorf("%w; nothing was written on that host", err)
	}
	return Stopped{Note: "stopped"}, nil
}

// KindStartKubelet is the Kind of StartKubelet.
const KindStartKubelet Kind = "start-kubelet"

// StartKubelet starts the kubelet on the step's host. It does not wait, because on a reinstalled host
// the kubelet lacks the files that it needs to become healthy.
type StartKubelet struct{}

// Kind implements Action.
func (StartKubelet) Kind() Kind { return KindStartKubelet }

// Risk implements Action.
func (StartKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StartKubelet) Traits() Traits {
	return Traits{Optional: AlwaysOptional, MayStart: KubeletMembers}
}

// Text implements Action.
func (StartKubelet) Text() i18n.Text { return i18n.New("action.start-kubelet", "Start the kubelet") }

func (StartKubelet) done(ctx context.Context, env Env) (State, any, error) {
	stopped, result, err := StopKubelet{}.done(ctx, env)
	switch stopped {
	case No:
		return Yes, note{"running"}, nil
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
