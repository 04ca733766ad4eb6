package execute

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/action"
)

func (env Env) moveWALOut(ctx context.Context, walDir, to string) error {
	if err := env.checkNotInUse(ctx, walDir); err != nil {
		return err
	}
	if err := durable.MakeDir(to + action.MovingOutSuffix); err != nil {
		return err
	}
	if err := moveWALFiles(walDir, to+action.MovingOutSuffix); err != nil {
		return err
	}
	return durable.Rename(to+action.MovingOutSuffix, to)
}

// moveWALIn moves the WAL files from a directory into walDir, and removes the empty directory.
func (env Env) moveWALIn(ctx context.Context, from, walDir string) error {
	if err := env.checkNotInUse(ctx, walDir); err != nil {
		return err
	}
	begun, err := exists(from + action.MovingInSuffix)
	if err == nil && !begun {
		err = durable.Rename(from, from+action.MovingInSuffix)
	}
	if err != nil {
		return err
	}
	if err := moveWALFiles(from+action.MovingInSuffix, walDir); err != nil {
		return err
	}
	if err := os.Remove(from + action.MovingInSuffix); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(from))
}

// walPlaced checks whether all WAL files are in the WAL dir. fromExists says whether From still
// exists. The files of two WALs are never mixed.
func (a putInPlace) walPlaced(fromExists bool) (action.State, any, error) {
	begun, err := exists(a.From + action.MovingInSuffix)
	if err != nil {
		return action.Unsure, nil, err
	}
	inWALDir, err := walFiles(a.To)
	switch {
	case err != nil:
		return action.Unsure, nil, err
	case fromExists && len(inWALDir) > 0:
		return action.Unsure, unsuref("both %s and %s contain a WAL: something has recreated the latter; inspect it and move it away", a.From, a.To), nil
	case fromExists, begun:
		return action.No, nil, nil
	case len(inWALDir) == 0:
		return action.Unsure, unsuref("neither %s nor %s contains a WAL", a.From, a.To), nil
	}
	return action.Yes, action.Moved{From: a.From, To: a.To}, nil
}

func moveWALFiles(from, to string) error {
	files, err := walFiles(from)
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := durable.Rename(filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil {
			return err
		}
	}
	return nil
}

// walFiles returns etcd's files in a WAL dir: the segments, the preallocated segments, and the copies
// of repaired segments (server/storage/wal).
func walFiles(dir string) ([]os.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		prepared := e.Name() == "0.tmp" || e.Name() == "1.tmp"
		return !prepared && filepath.Ext(strings.TrimSuffix(e.Name(), ".broken")) != ".wal"
	}), err
}
