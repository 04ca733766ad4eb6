package action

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
)

// KindDiscard is the Kind of Discard.
const KindDiscard Kind = "discard"

// Discard deletes a directory or file that a finished case has left behind. It refuses any path that
// does not contain the case name. It is the only action that deletes a data dir.
type Discard struct {
	Path string `json:"path"`
	Case string `json:"case"`
}

// Kind implements Action.
func (Discard) Kind() Kind { return KindDiscard }

// Risk implements Action.
func (Discard) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (Discard) Traits() Traits { return Traits{} }

// Text implements Action.
func (a Discard) Text() i18n.Text {
	return i18n.New("action.discard", "DELETE %s, left over from an earlier case", a.Path)
}

func (a Discard) done(_ context.Context, _ Env) (State, any, error) {
	_, err := os.Lstat(a.Path)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Lstat(a.cachePath())
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Yes, nil, nil
	case err != nil:
		return Unsure, nil, err
	}
	return No, nil, nil
}

// do deletes the path and its cached checksums. A path that does not contain the case name was not
// created by the case, and is never touched. A repeated call deletes what remains.
func (a Discard) do(_ context.Context, _ Env, _ Progress) (any, error) {
	// Clean the path first: with "..", it could contain the name and still point elsewhere.
	if a.Case == "" || !filepath.IsAbs(a.Path) || !strings.Contains(filepath.Clean(a.Path), a.Case) {
		return nil, i18n.Errorf("refusing to delete %q: the path must be absolute and contain the case name %q", a.Path, a.Case)
	}
	if err := errors.Join(os.RemoveAll(a.cachePath()), os.RemoveAll(a.Path)); err != nil {
		return nil, i18n.Errorf("delete the leftovers of case %s: %w", a.Case, err)
	}
	return nil, durable.SyncDir(filepath.Dir(a.Path))
}

func (a Discard) cachePath() string { return checksum.Path(filepath.Clean(a.Path)) }
