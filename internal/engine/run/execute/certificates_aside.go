package execute

import (
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
)

type setCertificatesAside struct{ action.SetCertificatesAside }

func (a setCertificatesAside) done(_ context.Context, env Env) (action.State, any, error) {
	return env.marked(a.SetCertificatesAside)
}

func (a setCertificatesAside) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.onceWhileStopped(ctx, a.SetCertificatesAside, a.Member, func(cluster.Member) error { return install.MoveAside(a.Files, a.Aside) })
}

type putCertificatesBack struct{ action.PutCertificatesBack }

func (a putCertificatesBack) missing() (out []string) {
	for _, path := range a.Files {
		kept, _ := exists(filepath.Join(a.Aside, path))
		if present, err := exists(path); kept && !present && err == nil {
			out = append(out, path)
		}
	}
	return out
}

func (a putCertificatesBack) done(context.Context, Env) (action.State, any, error) {
	return stateOf(len(a.missing()) == 0), nil, nil
}

func (a putCertificatesBack) do(context.Context, Env, Progress) (any, error) {
	for _, path := range a.missing() {
		if err := install.Revert(path, filepath.Join(a.Aside, path), filepath.Join(a.Aside+".undone", path)); err != nil {
			return nil, i18n.Errorf("restore %s: %w", path, err)
		}
	}
	return nil, nil
}
