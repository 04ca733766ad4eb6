package execute

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

type discard struct{ action.Discard }

func (a discard) done(_ context.Context, _ Env) (action.State, any, error) {
	_, err := os.Lstat(a.Path)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Lstat(a.cachePath())
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return action.Yes, nil, nil
	case err != nil:
		return action.Unsure, nil, err
	}
	return action.No, nil, nil
}

// do deletes the path and its cached checksums. A path that does not contain the case name was not
// created by the case, and is never touched. A repeated call deletes what remains.
func (a discard) do(_ context.Context, _ Env, _ Progress) (any, error) {
	// Clean the path first: with "..", it could contain the name and still point elsewhere.
	if a.Case == "" || !filepath.IsAbs(a.Path) || !strings.Contains(filepath.Clean(a.Path), a.Case) {
		return nil, i18n.Errorf("refusing to delete %q: the path must be absolute and contain the case name %q", a.Path, a.Case)
	}
	if err := errors.Join(os.RemoveAll(a.cachePath()), os.RemoveAll(a.Path)); err != nil {
		return nil, i18n.Errorf("delete the leftovers of case %s: %w", a.Case, err)
	}
	return nil, durable.SyncDir(filepath.Dir(a.Path))
}

func (a discard) cachePath() string { return checksum.Path(filepath.Clean(a.Path)) }
