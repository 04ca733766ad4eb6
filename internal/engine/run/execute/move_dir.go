package execute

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
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node"
)

type setAside struct{ action.SetAside }

// done checks that To exists. A rename is atomic and only this case uses To, so if From exists too, it
// was created later. If there was nothing to move, a marker in the case directory records that.
// Without the marker, a resume from a journal mirror that lacks the end of this step would mistake the
// recovered directory for the old one.
func (a setAside) done(_ context.Context, env Env) (action.State, any, error) {
	moved, err := exists(a.To)
	if err != nil {
		return action.Unsure, nil, err
	}
	if moved {
		return action.Yes, action.Moved{From: a.From, To: a.To, Empty: !holdsFiles(a.To)}, nil
	}
	markedAbsent, err := exists(env.absenceMarker(a.SetAside))
	if err != nil {
		return action.Unsure, nil, err
	}
	if markedAbsent {
		return action.Yes, action.Moved{From: a.From, To: a.To, Note: action.NoteNothingThere}, nil
	}
	return action.No, nil, nil
}

func (env Env) absenceMarker(a action.SetAside) string {
	sum := sha256.Sum256([]byte(a.To))
	return filepath.Join(env.CaseDir, "nothing-there-"+hex.EncodeToString(sum[:8])+".json")
}

func (env Env) recordAbsence(a action.SetAside) (any, error) {
	result := action.Moved{From: a.From, To: a.To, Note: action.NoteNothingThere}
	b, err := encode(result)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(env.CaseDir); err != nil {
		return nil, err
	}
	return result, durable.WriteFile(env.absenceMarker(a), append(b, '\n'), 0o600)
}

func (a setAside) do(ctx context.Context, env Env, _ Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == action.Yes {
		return result, err
	}
	fromExists, err := exists(a.From)
	if err == nil && !fromExists {
		result, err = env.recordAbsence(a.SetAside)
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
	return action.Moved{From: a.From, To: a.To, Empty: !holdsFiles(a.To)}, nil
}

type putInPlace struct{ action.PutInPlace }

// done checks that From is gone and To exists. If both exist, the state is Unsure, unless To is an
// empty directory, which a service manager may have created.
func (a putInPlace) done(_ context.Context, _ Env) (action.State, any, error) {
	fromExists, err := exists(a.From)
	if err != nil {
		return action.Unsure, nil, err
	}
	toExists, err := exists(a.To)
	if err != nil {
		return action.Unsure, nil, err
	}
	switch {
	case a.LogFiles && toExists:
		return a.walPlaced(fromExists)
	case !fromExists && toExists:
		return action.Yes, action.Moved{From: a.From, To: a.To}, nil
	case fromExists && toExists && !durable.EmptyDir(a.To):
		return action.Unsure, unsuref("both %s and %s exist: something has recreated the latter; inspect it and move it away", a.From, a.To), nil
	case fromExists:
		return action.No, nil, nil
	}
	return action.Unsure, unsuref("neither %s nor %s exists", a.From, a.To), nil
}

func (a putInPlace) do(ctx context.Context, env Env, _ Progress) (any, error) {
	state, result, err := a.done(ctx, env)
	if err != nil || state == action.Yes {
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
	return action.Moved{From: a.From, To: a.To}, nil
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
