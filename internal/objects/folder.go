package objects

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/datadir"
	"github.com/salvor-project/salvor/internal/scratch"
)

// Image gives a db file with everything that a stopped member's data dir holds: its
// own, or a salvaged copy in a folder below scratchDir where its log goes on behind the
// db. Applied is how many entries the copy has more; done removes it. walDir is the
// log's folder, where the data dir does not hold it.
func Image(ctx context.Context, dataDir, walDir, scratchDir string) (db string, applied int, done func() error, err error) {
	if walDir == "" {
		walDir = filepath.Join(datadir.MemberOf(dataDir), "wal")
	}
	db = filepath.Join(datadir.MemberOf(dataDir), "snap", "db")
	d, err := datadir.InspectFolder(ctx, dataDir, walDir, true)
	if err != nil || d.DB.OK && d.Log.OK && d.Log.Value.ReachIndex <= d.DB.Value.ConsistentIndex {
		return db, 0, nothing, err
	}
	work, done, err := scratch.Make(scratchDir, "salvor-snapshot-")
	if err != nil {
		return "", 0, nothing, err
	}
	r, err := datadir.Salvage(ctx, datadir.Source{DB: db, WALDir: walDir}, filepath.Join(work, "image.db"), nil)
	if err != nil {
		return "", 0, nothing, errors.Join(err, done())
	}
	return r.Image, r.Applied, done, nil
}

func nothing() error { return nil }

// dirOf gives the data dir that a folder is: itself, or, for a folder "member" that lies
// somewhere under another name, as recoveries leave it on a mount point, a folder below
// scratchDir in which it has that name; done removes the latter.
func dirOf(path, scratchDir string) (dataDir string, done func() error, err error) {
	if isFolder(filepath.Join(path, "member")) {
		return path, nothing, nil
	}
	if !IsAside(path) {
		return "", nothing, fmt.Errorf("%s is a folder but no etcd data dir: it has no folder member; name what etcd's --data-dir names, for example /var/lib/etcd, or what a recovery has set aside beside it", path)
	}
	target, err := filepath.Abs(path)
	if err != nil {
		return "", nothing, err
	}
	work, done, err := scratch.Make(scratchDir, "salvor-aside-")
	if err != nil {
		return "", nothing, err
	}
	if err := os.Symlink(target, filepath.Join(work, "member")); err != nil {
		return "", nothing, errors.Join(fmt.Errorf("look into %s: %w", path, err), done())
	}
	return work, done, nil
}

// IsAside tells a member's folder that lies there under another name, without a data dir
// around it.
func IsAside(path string) bool {
	return isFolder(filepath.Join(path, "snap")) && !isFolder(filepath.Join(path, "member"))
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
