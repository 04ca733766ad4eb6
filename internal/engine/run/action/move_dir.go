package action

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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
	// Empty is true if the directory that was moved aside has no files, as on a wiped disk. No member
	// can be started on it.
	Empty bool `json:"empty,omitempty"`
}

// nothingThere is the only record that journals have of a missing directory, so it must not change.
// NothingThere decodes it.
const nothingThere = "nothing there"

// NothingThere reports whether there was no directory to move aside.
func (m Moved) NothingThere() bool { return m.Note == nothingThere }

// KindSetAside is the Kind of SetAside.
const KindSetAside Kind = "set-aside"

// SetAside renames a directory out of the way. It deletes nothing, and also succeeds if the directory
// does not exist.
type SetAside struct {
	From string `json:"from"`
	To   string `json:"to"`
	// LogFiles is true if From is a WAL dir that cannot be renamed. The WAL files are moved instead.
	LogFiles bool `json:"logFiles,omitempty"`
}

// Kind implements Action.
func (SetAside) Kind() Kind { return KindSetAside }

// Risk implements Action.
func (SetAside) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a SetAside) Traits() Traits { return Traits{Empties: a.From, Optional: OptionalWithQuorum} }

// Text implements Action.
func (a SetAside) Text() i18n.Text {
	if a.LogFiles {
		return i18n.New("action.set-aside-log", "Move the WAL files from %s to %s; nothing is deleted", a.From, a.To)
	}
	return i18n.New("action.set-aside", "Rename %s to %s; nothing is deleted", a.From, a.To)
}

// done checks that To exists. A rename is atomic and only this case uses To, so if From exists too, it
// was created later. If there was nothing to move, a marker in the case directory records that.
// Without the marker, a resume from a journal mirror that lacks the end of this step would mistake the
// recovered directory for the old one.
func (a SetAside) done(_ context.Context, env Env) (State, any, error) {
	moved, err := exists(a.To)
	if err != nil {
		return Unsure, nil, err
	}
	if moved {
		return Yes, Moved{From: a.From, To: a.To, Empty: !holdsFiles(a.To)}, nil
	}
	markedAbsent, err := exists(env.absenceMarker(a))
	if err != nil {
		return Unsure, nil, err
	}
	if markedAbsent {
		return Yes, Moved{From: a.From, To: a.To, Note: nothingThere}, nil
	}
	return No, nil, nil
}

func (env Env) absenceMarker(a SetAside) string {
	sum := sha256.Sum256([]byte(a.To))
	return filepath.Join(env.CaseDir, "nothing-there-"+hex.EncodeToString(sum[:8])+".json")
}

func (env Env) recordAbsence(a SetAside) (any, error) {
	result := Moved{From: a.From, To: a.To, Note: nothingThere}
	b, err := encode(result)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(env.CaseDir); err != nil {
		return nil, err
	}
	return result, durable.WriteFile(env.absenceMarker(a), append(b, '\n'), 0o600)
}

func (a SetAside) do(ctx context.Context, env Env, _ Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == Yes {
		return result, err
	}
	fromExists, err := exists(a.From)
	if err == nil && !fromExists {
		result, err = env.recordAbsence(a)
		if err == nil {
			return result, nil
		}
	}
	if err != nil {
		return nil, i18n.Errorf("move %s aside: %w", a.From, err)
	}
	move := env.move
	if a.LogFiles {
		move = env.moveWALOut
	}
	if err := move(ctx, a.From, a.To); err != nil {
		return nil, i18n.Errorf("move %s aside: %w", a.From, err)
	}
	return Moved{From: a.From, To: a.To, Empty: !holdsFiles(a.To)}, nil
}

// KindPutInPlace is the Kind of PutInPlace.
const KindPutInPlace Kind = "put-in-place"

// PutInPlace renames a built directory to its final path.
type PutInPlace struct {
	From string `json:"from"`
	To   string `json:"to"`
	// LogFiles is true if To is a WAL dir that cannot be replaced. The WAL files are moved into it.
	LogFiles bool `json:"logFiles,omitempty"`
}

// Kind implements Action.
func (PutInPlace) Kind() Kind { return KindPutInPlace }

// Risk implements Action.
func (PutInPlace) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a PutInPlace) Traits() Traits { return Traits{Fills: a.To, Optional: OptionalWithQuorum} }

// Text implements Action.
func (a PutInPlace) Text() i18n.Text {
	return i18n.New("action.put-in-place", "Move the new data dir into place: %s", a.To)
}

// done checks that From is gone and To exists. If both exist, the state is Unsure, unless To is an
// empty directory, which a service manager may have created.
func (a PutInPlace) done(_ context.Context, _ Env) (State, any, error) {
	fromExists, err := exists(a.From)
	if err != nil {
		return Unsure, nil, err
	}
	toExists, err := exists(a.To)
	if err != nil {
		return Unsure, nil, err
	}
	switch {
	case a.LogFiles && toExists:
		return a.walPlaced(fromExists)
	case !fromExists && toExists:
		return Yes, Moved{From: a.From, To: a.To}, nil
	case fromExists && toExists && !durable.EmptyDir(a.To):
		return Unsure, unsuref("both %s and %s exist: something has recreated the latter; inspect it and move it away", a.From, a.To), nil
	case fromExists:
		return No, nil, nil
	}
	return Unsure, unsuref("neither %s nor %s exists", a.From, a.To), nil
}

func (a PutInPlace) do(ctx context.Context, env Env, _ Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == Yes {
		return result, err
	}
	if n, ok := result.(unsureNote); ok {
		return nil, i18n.Errorf("move %s into place: %s", a.To, n.NoteText)
	}
	move := env.move
	if a.LogFiles {
		move = env.moveWALIn
	}
	if err := move(ctx, a.From, a.To); err != nil {
		return nil, i18n.Errorf("move %s into place: %w", a.To, err)
	}
	return Moved{From: a.From, To: a.To}, nil
}

// move renames a directory durably. It replaces only an empty directory, and refuses while a member is
// running from either path.
func (env Env) move(ctx context.Context, from, to string) error {
	if err := env.checkNotInUse(ctx, from, to); err != nil {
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
		return i18n.Errorf("%w: the two paths are on different file systems", err)
	}
	return err
}

func (env Env) checkNotInUse(ctx context.Context, paths ...string) error {
	for _, m := range env.Config.Members {
		if m.Host != env.Host || !usesAnyPath(m.DataDir, m.WALDir, paths) {
			continue
		}
		m.Run.Systemd = "" // check the process table, not the unit
		f, err := node.Find(ctx, m)
		if err != nil {
			return err
		}
		if f.Running {
			return i18n.Errorf("process %d is still running member %s; stop it first", f.PID, m.Name)
		}
	}
	return nil
}

// usesAnyPath reports whether one of paths is the data dir, its member subdirectory or the WAL dir.
func usesAnyPath(dataDir, walDir string, paths []string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		p = filepath.Clean(p)
		return p == filepath.Clean(dataDir) || p == filepath.Join(dataDir, "member") || (walDir != "" && p == filepath.Clean(walDir))
	})
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// holdsFiles reports whether there is anything other than directories under path. It also returns true
// if something cannot be read.
func holdsFiles(path string) bool {
	err := filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			return errFileFound
		}
		return err
	})
	return err != nil
}

// errFileFound ends the walk in holdsFiles. It is never shown.
var errFileFound = i18n.Errorf("found a file")
