package action

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Moved is the result of SetAside and PutInPlace.
type Moved struct {
	From string `json:"from"`
	To   string `json:"to"`
	Note string `json:"note,omitempty"`
	// Empty tells that the folder which was set aside holds no file, as a wiped
	// disk does: no member can be started on it.
	Empty bool `json:"empty,omitempty"`
}

const nothingThere = "nothing there"

// NothingThere tells whether there was nothing to set aside.
func (m Moved) NothingThere() bool { return m.Note == nothingThere }

// KindSetAside names SetAside.
const KindSetAside Kind = "set-aside"

// SetAside renames a folder out of the way. Nothing is deleted; an absent
// folder is a success.
type SetAside struct {
	From string `json:"from"`
	To   string `json:"to"`
	// LogFiles is true where From is a WAL dir that cannot be renamed: the files of
	// the log are moved instead.
	LogFiles bool `json:"logFiles,omitempty"`
}

// Kind implements Action.
func (SetAside) Kind() Kind { return KindSetAside }

// Risk implements Action.
func (SetAside) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a SetAside) Traits() Traits { return Traits{Empties: a.From, Spare: NeededForQuorum} }

// Text implements Action.
func (a SetAside) Text() i18n.Text {
	if a.LogFiles {
		return i18n.New("action.set-aside-log", a.From, a.To)
	}
	return i18n.New("action.set-aside", a.From, a.To)
}

// done: To exists. A rename is atomic and To belongs to this case alone,
// so that a From beside it is a later one. Where there was nothing to set aside
// a note in the case folder says so: without it, a resume from a mirror that
// has missed this step's end would take what came of the recovery for the old
// folder.
func (a SetAside) done(_ context.Context, env Env) (State, any, error) {
	to, err := exists(a.To)
	if err != nil {
		return Unsure, nil, err
	}
	if to {
		return Yes, Moved{From: a.From, To: a.To, Empty: !holdsFiles(a.To)}, nil
	}
	noted, err := exists(env.absence(a))
	if err != nil {
		return Unsure, nil, err
	}
	if noted {
		return Yes, Moved{From: a.From, To: a.To, Note: nothingThere}, nil
	}
	return No, nil, nil
}

// absence is the note that there was nothing to set aside.
func (env Env) absence(a SetAside) string {
	sum := sha256.Sum256([]byte(a.To))
	return filepath.Join(env.CaseDir, "nothing-there-"+hex.EncodeToString(sum[:8])+".json")
}

func (env Env) noteAbsence(a SetAside) (any, error) {
	result := Moved{From: a.From, To: a.To, Note: nothingThere}
	b, err := encode(result)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(env.CaseDir); err != nil {
		return nil, err
	}
	return result, durable.WriteFile(env.absence(a), append(b, '\n'), 0o600)
}

func (a SetAside) do(ctx context.Context, env Env, _ Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == Yes {
		return result, err
	}
	from, err := exists(a.From)
	if err == nil && !from {
		result, err = env.noteAbsence(a)
		if err == nil {
			return result, nil
		}
	}
	if err != nil {
		return nil, i18n.Errorf("set %s aside: %w", a.From, err)
	}
	move := env.move
	if a.LogFiles {
		move = env.gatherLog
	}
	if err := move(ctx, a.From, a.To); err != nil {
		return nil, i18n.Errorf("set %s aside: %w", a.From, err)
	}
	return Moved{From: a.From, To: a.To, Empty: !holdsFiles(a.To)}, nil
}

// KindPutInPlace names PutInPlace.
const KindPutInPlace Kind = "put-in-place"

// PutInPlace renames a built folder to its final place.
type PutInPlace struct {
	From string `json:"from"`
	To   string `json:"to"`
	// LogFiles is true where To is a WAL dir that cannot be replaced: the files of
	// the log are moved into it.
	LogFiles bool `json:"logFiles,omitempty"`
}

// Kind implements Action.
func (PutInPlace) Kind() Kind { return KindPutInPlace }

// Risk implements Action.
func (PutInPlace) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a PutInPlace) Traits() Traits { return Traits{Fills: a.To, Spare: NeededForQuorum} }

// Text implements Action.
func (a PutInPlace) Text() i18n.Text { return i18n.New("action.put-in-place", a.To) }

// done: From is gone and To is there. Both there is for a person, unless
// To is an empty folder, which a service manager may have made.
func (a PutInPlace) done(_ context.Context, _ Env) (State, any, error) {
	from, err := exists(a.From)
	if err != nil {
		return Unsure, nil, err
	}
	to, err := exists(a.To)
	if err != nil {
		return Unsure, nil, err
	}
	switch {
	case a.LogFiles && to:
		return a.logPlaced(from)
	case !from && to:
		return Yes, Moved{From: a.From, To: a.To}, nil
	case from && to && !durable.EmptyDir(a.To):
		return Unsure, note{fmt.Sprintf("both %s and %s exist: something made the second one anew; look what it is and move it away", a.From, a.To)}, nil
	case from:
		return No, nil, nil
	}
	return Unsure, note{fmt.Sprintf("neither %s nor %s exists", a.From, a.To)}, nil
}

func (a PutInPlace) do(ctx context.Context, env Env, _ Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == Yes {
		return result, err
	}
	if n, ok := result.(note); ok {
		return nil, i18n.Errorf("put %s in place: %s", a.To, n.Note)
	}
	move := env.move
	if a.LogFiles {
		move = env.placeLog
	}
	if err := move(ctx, a.From, a.To); err != nil {
		return nil, i18n.Errorf("put %s in place: %w", a.To, err)
	}
	return Moved{From: a.From, To: a.To}, nil
}

// move renames a folder and makes that durable. It never replaces anything but
// an empty folder, and refuses while a process runs a member from either.
func (env Env) move(ctx context.Context, from, to string) error {
	if err := env.idle(ctx, from, to); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	err := durable.Rename(from, to)
	switch {
	case errors.Is(err, syscall.EBUSY):
		return i18n.Errorf("%w: it is a mount point, which cannot be renamed", err)
	case errors.Is(err, syscall.EXDEV):
		return i18n.Errorf("%w: the two lie on different file systems", err)
	}
	return err
}

// idle refuses when a process runs a member whose folders are concerned.
func (env Env) idle(ctx context.Context, paths ...string) error {
	for _, m := range env.Config.Members {
		if m.Host != env.Host || !concerns(m.DataDir, m.WALDir, paths) {
			continue
		}
		m.Run.Systemd = "" // what counts is the process table
		f, err := node.Find(ctx, m)
		if err != nil {
			return err
		}
		if f.Running {
			return i18n.Errorf("process %d still runs member %s: stop it first", f.PID, m.Name)
		}
	}
	return nil
}

func concerns(dataDir, walDir string, paths []string) bool {
	for _, p := range paths {
		p = filepath.Clean(p)
		if p == filepath.Clean(dataDir) || p == filepath.Join(dataDir, "member") || (walDir != "" && p == filepath.Clean(walDir)) {
			return true
		}
	}
	return false
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// holdsFiles tells whether there is anything but folders below a path; what
// cannot be read counts as something.
func holdsFiles(path string) bool {
	err := filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			return errHolds
		}
		return err
	})
	return err != nil
}

var errHolds = i18n.Errorf("it holds a file")
