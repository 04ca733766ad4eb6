package action

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindDiscard names Discard.
const KindDiscard Kind = "discard"

// Discard removes a folder or file that a finished case has left behind. It
// refuses any path that does not carry the case's name. DANGER: this is the
// only action that deletes.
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
func (a Discard) Text() i18n.Text { return i18n.New("action.discard", a.Path) }

// done: what is not there has been removed.
func (a Discard) done(_ context.Context, _ Env) (State, any, error) {
	_, err := os.Lstat(a.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Yes, nil, nil
	case err != nil:
		return Unsure, nil, err
	}
	return No, nil, nil
}

// do removes what a finished case has left behind. A path that does not
// carry the case's name was not made by it and is never touched. Repeating it
// goes on where it stopped.
func (a Discard) do(_ context.Context, _ Env, _ Progress) (any, error) {
	// A path that climbs may carry the name and lead elsewhere.
	if a.Case == "" || !filepath.IsAbs(a.Path) || !strings.Contains(filepath.Clean(a.Path), a.Case) {
		return nil, i18n.Errorf("remove %q: it does not carry the name of case %q, so it is left alone", a.Path, a.Case)
	}
	if err := os.RemoveAll(a.Path); err != nil {
		return nil, i18n.Errorf("remove what case %s has left behind: %w", a.Case, err)
	}
	return nil, durable.SyncDir(filepath.Dir(a.Path))
}
