package action

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

// KindReaddressFiles is the Kind of ReaddressFiles.
const KindReaddressFiles Kind = "readdress-files"

// ReaddressFiles writes the new addresses into the files and certificates of the step's host.
// The old files are kept.
type ReaddressFiles struct {
	// Files are the only files that the action may change.
	Files []string `json:"files"`
	// Aside is the directory below which the old files are kept, with their full paths.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (ReaddressFiles) Kind() Kind { return KindReaddressFiles }

// Risk implements Action.
func (ReaddressFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (ReaddressFiles) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, Persists: true, NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a ReaddressFiles) Text() i18n.Text {
	return i18n.New("action.readdress-files", "Update %s; the old files are kept in %s", strings.Join(a.Files, ", "), a.Aside)
}

func (a ReaddressFiles) pending(ctx context.Context, env Env) ([]readdress.Change, error) {
	facts, changes, err := readdress.Host{Config: env.Config, Name: env.Host}.Observe(ctx)
	if err == nil && len(facts.Unsignable) > 0 {
		err = i18n.Errorf("sign %s: the CA key is not on this host", facts.Unsignable[0])
	}
	return slices.DeleteFunc(changes, func(c readdress.Change) bool { return !slices.Contains(a.Files, c.Path) }), err
}

func (a ReaddressFiles) done(ctx context.Context, env Env) (State, any, error) {
	changes, err := a.pending(ctx, env)
	return stateOf(len(changes) == 0), nil, err
}

func (a ReaddressFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

// KindRestoreAddresses is the Kind of RestoreAddresses.
const KindRestoreAddresses Kind = "restore-addresses"

// RestoreAddresses restores the files that were saved when the addresses were changed.
type RestoreAddresses ReaddressFiles

// Kind implements Action.
func (RestoreAddresses) Kind() Kind { return KindRestoreAddresses }

// Risk implements Action.
func (RestoreAddresses) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestoreAddresses) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, WritesSetup: true}
}

// Text implements Action.
func (a RestoreAddresses) Text() i18n.Text {
	return i18n.New("action.restore-addresses", "Restore the files with the old addresses from %s", a.Aside)
}

// pending returns the files that are missing or differ from their saved versions.
func (a RestoreAddresses) pending() (out []string, err error) {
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

func (a RestoreAddresses) done(context.Context, Env) (State, any, error) {
	paths, err := a.pending()
	return stateOf(len(paths) == 0), nil, err
}

func (a RestoreAddresses) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
