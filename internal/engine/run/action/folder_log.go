package action

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// A WAL dir that is a mount point or a link stays where it is, and the log moves file by
// file between it and a folder in it. Until the last file has moved, the name of that
// folder has one of these endings: half a log is never taken for a whole one.
const (
	gathering = ".gathering"
	placing   = ".placing"
)

// Unfinished is the folder that exists while only some files of a log are set aside.
func (a SetAside) Unfinished() string { return a.To + gathering }

// gatherLog moves the log out of a WAL dir into a new folder.
func (env Env) gatherLog(ctx context.Context, walDir, to string) error {
	if err := env.idle(ctx, walDir); err != nil {
		return err
	}
	if err := durable.MakeDir(to + gathering); err != nil {
		return err
	}
	if err := moveLog(walDir, to+gathering); err != nil {
		return err
	}
	return durable.Rename(to+gathering, to)
}

// placeLog moves the log of a folder into a WAL dir; the emptied folder goes.
func (env Env) placeLog(ctx context.Context, from, walDir string) error {
	if err := env.idle(ctx, walDir); err != nil {
		return err
	}
	begun, err := exists(from + placing)
	if err == nil && !begun {
		err = durable.Rename(from, from+placing)
	}
	if err != nil {
		return err
	}
	if err := moveLog(from+placing, walDir); err != nil {
		return err
	}
	if err := os.Remove(from + placing); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(from))
}

// logPlaced tells whether all files of a log are in their WAL dir; waits tells that From
// exists. Two logs are never mixed.
func (a PutInPlace) logPlaced(waits bool) (State, any, error) {
	begun, err := exists(a.From + placing)
	if err != nil {
		return Unsure, nil, err
	}
	there, err := logFiles(a.To)
	switch {
	case err != nil:
		return Unsure, nil, err
	case waits && len(there) > 0:
		return Unsure, note{fmt.Sprintf("both %s and %s hold a log: something made the second one anew; look what it is and move it away", a.From, a.To)}, nil
	case waits, begun:
		return No, nil, nil
	case len(there) == 0:
		return Unsure, note{fmt.Sprintf("neither %s nor %s holds a log", a.From, a.To)}, nil
	}
	return Yes, Moved{From: a.From, To: a.To}, nil
}

func moveLog(from, to string) error {
	files, err := logFiles(from)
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

// logFiles are etcd's files in a folder: segments, those that it has prepared, and its
// copies of those that it has repaired (etcd: server/storage/wal).
func logFiles(dir string) ([]os.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		prepared := e.Name() == "0.tmp" || e.Name() == "1.tmp"
		return !prepared && filepath.Ext(strings.TrimSuffix(e.Name(), ".broken")) != ".wal"
	}), err
}
