package action

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// KindInstallAgent is the Kind of InstallAgent.
const KindInstallAgent Kind = "install-agent"

// InstallAgent installs the agent's binary, unit, configuration and keys. The binary is the one that
// runs the step. Files that it replaces are copied aside first.
type InstallAgent struct{ ReplaceFiles }

// Kind implements Action.
func (InstallAgent) Kind() Kind { return KindInstallAgent }

// Text implements Action.
func (a InstallAgent) Text() i18n.Text {
	what := i18n.Verbatim(a.fileNames())
	if len(a.Files) > 4 {
		what = i18n.Textf("the agent and its keys (%d {file|files})", len(a.Files))
	}
	return i18n.New("action.install-agent", "Install %s", what)
}

func (a InstallAgent) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if i := slices.IndexFunc(a.Files, func(e hostfiles.Entry) bool { return e.Path == agentsetup.Binary }); i >= 0 {
		binary, err := agentsetup.RunningBinary()
		if err != nil {
			return nil, err
		}
		if hostfiles.Digest(binary.Data) != a.Files[i].SHA256 {
			return nil, i18n.Errorf("the plan was made by another salvor binary: run `salvor protect` again")
		}
		if err := install.Stage([]bundle.File{binary}, a.From); err != nil {
			return nil, err
		}
	}
	return a.ReplaceFiles.do(ctx, env, progress)
}

// KindRemoveAgent is the Kind of RemoveAgent.
const KindRemoveAgent Kind = "remove-agent"

// RemoveAgent moves the agent's files aside. It does not touch any backup.
type RemoveAgent struct {
	// Paths lists the files.
	Paths []string `json:"paths"`
	// Aside is the directory under which the files are kept, with their full paths.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (RemoveAgent) Kind() Kind { return KindRemoveAgent }

// Risk implements Action.
func (RemoveAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RemoveAgent) Traits() Traits { return Traits{Persists: true} }

// Text implements Action.
func (a RemoveAgent) Text() i18n.Text {
	return i18n.New("action.remove-agent", "Move the agent's files to %s", a.Aside)
}

func (a RemoveAgent) done(context.Context, Env) (State, any, error) {
	for _, path := range a.Paths {
		if found, err := exists(path); found || err != nil {
			return No, nil, err
		}
	}
	return Yes, nil, nil
}

func (a RemoveAgent) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	if err := install.MoveAside(a.Paths, a.Aside); err != nil || !slices.Contains(a.Paths, agentsetup.UnitFile) {
		return nil, err
	}
	return nil, operate.ReloadUnits(ctx)
}
