package execute

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

type installAgent struct{ action.InstallAgent }

func (a installAgent) done(ctx context.Context, env Env) (action.State, any, error) {
	return replaceFiles{a.ReplaceFiles}.done(ctx, env)
}

func (a installAgent) do(ctx context.Context, env Env, progress Progress) (any, error) {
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
	return replaceFiles{a.ReplaceFiles}.do(ctx, env, progress)
}

type removeAgent struct{ action.RemoveAgent }

func (a removeAgent) done(context.Context, Env) (action.State, any, error) {
	for _, path := range a.Paths {
		if found, err := exists(path); found || err != nil {
			return action.No, nil, err
		}
	}
	return action.Yes, nil, nil
}

func (a removeAgent) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	if err := install.MoveAside(a.Paths, a.Aside); err != nil || !slices.Contains(a.Paths, agentsetup.UnitFile) {
		return nil, err
	}
	return nil, operate.ReloadUnits(ctx)
}
