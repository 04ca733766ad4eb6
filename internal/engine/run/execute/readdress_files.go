package execute

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

type readdressFiles struct{ action.ReaddressFiles }

func (a readdressFiles) pending(ctx context.Context, env Env) ([]readdress.Change, error) {
	facts, changes, err := readdress.Host{Config: env.Config, Name: env.Host}.Observe(ctx)
	if err == nil && len(facts.Unsignable) > 0 {
		err = i18n.Errorf("sign %s: the CA key is not on this host", facts.Unsignable[0])
	}
	return slices.DeleteFunc(changes, func(c readdress.Change) bool { return !slices.Contains(a.Files, c.Path) }), err
}

func (a readdressFiles) done(ctx context.Context, env Env) (action.State, any, error) {
	changes, err := a.pending(ctx, env)
	return stateOf(len(changes) == 0), nil, err
}

func (a readdressFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
	changes, err := a.pending(ctx, env)
	if err != nil {
		return nil, err
	}
	for _, c := range changes {
		if err := install.Rewrite(readdress.Locate(c.Path), c.Data, filepath.Join(a.Aside, c.Path)); err != nil {
			return nil, i18n.Errorf("change the addresses in %s: %w", c.Path, err)
		}
	}
	return nil, operate.ReloadUnits(ctx)
}

type restoreAddresses struct{ action.RestoreAddresses }

// pending returns the files that are missing or differ from their saved versions.
func (a restoreAddresses) pending() (out []string, err error) {
	for _, path := range a.Files {
		old, err := os.ReadFile(filepath.Join(a.Aside, path))
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was never changed
		}
		if err != nil {
			return nil, err
		}
		if now, err := os.ReadFile(readdress.Locate(path)); err != nil || !bytes.Equal(old, now) {
			out = append(out, path)
		}
	}
	return out, nil
}

func (a restoreAddresses) done(context.Context, Env) (action.State, any, error) {
	paths, err := a.pending()
	return stateOf(len(paths) == 0), nil, err
}

func (a restoreAddresses) do(ctx context.Context, env Env, _ Progress) (any, error) {
	paths, err := a.pending()
	if err != nil {
		return nil, err
	}
	host := readdress.Host{Config: env.Config, Name: env.Host}
	for _, path := range paths {
		if err := install.Revert(host.RestorePath(path), filepath.Join(a.Aside, path), filepath.Join(a.Aside+".undone", path)); err != nil {
			return nil, i18n.Errorf("restore %s: %w", path, err)
		}
	}
	return nil, operate.ReloadUnits(ctx)
}
