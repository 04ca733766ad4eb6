package action

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

// KindDowngradeFiles is the Kind of DowngradeFiles.
const KindDowngradeFiles Kind = "downgrade-files"

// DowngradeFiles gives the manifests and the kubelet's files on the step's host the contents of an earlier
// version, which were copied to the host. A disabled manifest stays disabled. The old files are kept.
type DowngradeFiles struct {
	Edits []cluster.FileEdit `json:"edits"`
	// From is the directory with the contents, each named by its digest.
	From string `json:"from"`
	// Aside is the directory under which replaced files are kept, with their full paths.
	Aside string `json:"aside"`
	// Stopped is true if the control plane is disabled, so that a missing manifest must come back disabled.
	Stopped bool `json:"stopped,omitempty"`
	// OnWorker is true if the host has no part of the control plane, so that a run can do without it.
	OnWorker bool `json:"onWorker,omitempty"`
}

// Kind implements Action.
func (DowngradeFiles) Kind() Kind { return KindDowngradeFiles }

// Risk implements Action.
func (DowngradeFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a DowngradeFiles) Traits() Traits {
	t := Traits{NonAtomic: true, WritesSetup: true}
	if a.OnWorker {
		t.Optional, t.Minor = AlwaysOptional, true
	}
	return t
}

// Text implements Action.
func (a DowngradeFiles) Text() i18n.Text {
	return i18n.New("action.downgrade-files", "Put back the earlier %s; the current files are kept in %s", strings.Join(a.Files(), ", "), a.Aside)
}

// Files returns the paths that the action changes.
func (a DowngradeFiles) Files() (paths []string) {
	for _, e := range a.Edits {
		paths = append(paths, e.Change.Name)
	}
	return paths
}

func (a DowngradeFiles) undo() []Action {
	back := UndoDowngrade{RestoreAddresses: RestoreAddresses{Files: a.Files(), Aside: a.Aside}}
	if !a.Stopped {
		back.Unchanged = a.Edits
	}
	return []Action{back}
}

// pending returns the edits that are still to be made. A later step may have edited etcd's manifest again.
func (a DowngradeFiles) pending() (left []cluster.FileEdit, err error) {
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

func (a DowngradeFiles) done(context.Context, Env) (State, any, error) {
	left, err := a.pending()
	return stateOf(len(left) == 0 && err == nil), nil, nil // do reports the error, so that a rollback can still ask
}

func (a DowngradeFiles) do(_ context.Context, env Env, _ Progress) (any, error) {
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

func (a DowngradeFiles) write(env Env, e cluster.FileEdit) error {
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

// KindUndoDowngrade is the Kind of UndoDowngrade.
const KindUndoDowngrade Kind = "undo-downgrade"

// UndoDowngrade restores the files that a downgrade has replaced.
type UndoDowngrade struct {
	RestoreAddresses
	// Unchanged lists the files that nothing else may have edited. If the data is not rolled back too, a later
	// upgrade must not be undone.
	Unchanged []cluster.FileEdit `json:"unchanged,omitempty"`
}

// Kind implements Action.
func (UndoDowngrade) Kind() Kind { return KindUndoDowngrade }

// Text implements Action.
func (a UndoDowngrade) Text() i18n.Text {
	return i18n.New("action.undo-downgrade", "Restore the files of the upgrade from %s", a.Aside)
}

func (a UndoDowngrade) do(ctx context.Context, env Env, progress Progress) (any, error) {
	for _, e := range a.Unchanged {
		now, _ := os.ReadFile(readdress.Locate(e.Change.Name)) // it may have been missing
		if digest := hostfiles.Digest(now); digest != e.After && digest != e.Before {
			return nil, i18n.Errorf("something else has changed %s since; the version from before the downgrade is in %s", e.Change.Name, a.Aside)
		}
	}
	return a.RestoreAddresses.do(ctx, env, progress)
}

// KindPullImage is the Kind of PullImage.
const KindPullImage Kind = "pull-image"

// PullImage has the container runtime on the step's host pull an image.
type PullImage struct {
	Image string `json:"image"`
}

// Kind implements Action.
func (PullImage) Kind() Kind { return KindPullImage }

// Risk implements Action.
func (PullImage) Risk() Risk { return RiskNone }

// Traits implements Action.
func (PullImage) Traits() Traits { return Traits{} }

// Text implements Action.
func (a PullImage) Text() i18n.Text {
	return i18n.New("action.pull-image", "Pull the image %s", a.Image)
}

func (a PullImage) done(ctx context.Context, env Env) (State, any, error) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return Unsure, nil, err
	}
	defer runtime.Close()
	present, err := runtime.HasImage(ctx, a.Image)
	return stateOf(present), nil, err
}

func (a PullImage) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
