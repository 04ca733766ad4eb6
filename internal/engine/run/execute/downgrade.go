package execute

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

type downgradeFiles struct{ action.DowngradeFiles }

// pending returns the edits that are still to be made. A later step may have edited etcd's manifest again.
func (a downgradeFiles) pending() (left []cluster.FileEdit, err error) {
	for _, e := range a.Edits {
		now, err := os.ReadFile(readdress.Locate(e.Change.Name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		replaced, _ := exists(filepath.Join(a.Aside, e.Change.Name))
		switch digest := hostfiles.Digest(now); {
		case digest == e.Before:
			left = append(left, e)
		case digest != e.After && !replaced:
			return nil, i18n.Errorf("%s has changed since the plan was made; undo that change, or roll the case back and make a new plan", e.Change.Name)
		}
	}
	return left, nil
}

func (a downgradeFiles) done(context.Context, Env) (action.State, any, error) {
	left, err := a.pending()
	return stateOf(len(left) == 0 && err == nil), nil, nil // do reports the error, so that a rollback can still ask
}

func (a downgradeFiles) do(_ context.Context, env Env, _ Progress) (any, error) {
	left, err := a.pending()
	if !a.Stopped { // the kubelet starts a manifest at once
		err = cmp.Or(err, env.checkMembersHaveData())
	}
	if err != nil {
		return nil, err
	}
	for _, e := range left {
		if err := a.write(env, e); err != nil {
			return nil, i18n.Errorf("write %s: %w", e.Change.Name, err)
		}
	}
	return nil, nil
}

func (a downgradeFiles) write(env Env, e cluster.FileEdit) error {
	content := filepath.Join(a.From, e.After)
	data, err := os.ReadFile(content)
	if err != nil {
		return err
	}
	if hostfiles.Digest(data) != e.After {
		return i18n.Errorf("%s does not have the approved content", content)
	}
	path := readdress.Host{Config: env.Config, Name: env.Host}.RestorePath(e.Change.Name)
	if found, _ := exists(path); !found && !a.Stopped {
		path = e.Change.Name
	}
	return install.Revert(path, content, filepath.Join(a.Aside, e.Change.Name))
}

// checkNoUpgrade refuses to change a node's files while kubeadm does.
func (env Env) checkNoUpgrade() error {
	if len(env.Config.Manifests(env.Host)) == 0 {
		return nil
	}
	return node.CheckNoUpgrade()
}

type undoDowngrade struct{ action.UndoDowngrade }

func (a undoDowngrade) done(ctx context.Context, env Env) (action.State, any, error) {
	return restoreAddresses{a.RestoreAddresses}.done(ctx, env)
}

func (a undoDowngrade) do(ctx context.Context, env Env, progress Progress) (any, error) {
	for _, e := range a.Unchanged {
		now, _ := os.ReadFile(readdress.Locate(e.Change.Name)) // it may have been missing
		if digest := hostfiles.Digest(now); digest != e.After && digest != e.Before {
			return nil, i18n.Errorf("something else has changed %s since; the version from before the downgrade is in %s", e.Change.Name, a.Aside)
		}
	}
	return restoreAddresses{a.RestoreAddresses}.do(ctx, env, progress)
}

type pullImage struct{ action.PullImage }

func (a pullImage) done(ctx context.Context, env Env) (action.State, any, error) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer runtime.Close()
	present, err := runtime.HasImage(ctx, a.Image)
	return stateOf(present), nil, err
}

func (a pullImage) do(ctx context.Context, env Env, _ Progress) (any, error) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer runtime.Close()
	if err := operate.PullImage(ctx, runtime, a.Image); err != nil {
		return nil, i18n.Errorf("%w; nothing has been stopped or changed: pull or import the image on this host, then resume", err)
	}
	return nil, nil
}
