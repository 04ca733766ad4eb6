package collect

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// Image returns a db file with all the data of a stopped member. If the WAL is ahead of the db,
// that is a copy under scratchDir with the missing entries applied, which cleanup removes. applied
// counts those entries. An empty walDir selects the WAL in the data dir.
func Image(ctx context.Context, dataDir, walDir, scratchDir string) (db string, applied int, cleanup func() error, err error) {
	member := datadir.MemberDir(dataDir)
	walDir = cmp.Or(walDir, filepath.Join(member, "wal"))
	db = filepath.Join(member, "snap", "db")
	noCleanup := func() error { return nil }
	disk, err := datadir.InspectCopy(ctx, dataDir, walDir, true)
	dbIsCurrent := disk.DB.OK && disk.Log.OK && disk.Log.Value.ReachIndex <= disk.DB.Value.ConsistentIndex
	if err != nil || dbIsCurrent {
		return cmp.Or(disk.Received, db), 0, noCleanup, err // prefer a db that the leader sent
	}
	work, cleanup, err := durable.MakeTempDir(scratchDir, "salvor-snapshot-")
	if err != nil {
		return "", 0, noCleanup, err
	}
	r, err := datadir.Salvage(ctx, datadir.Source{DB: db, WALDir: walDir}, filepath.Join(work, "image.db"), nil)
	if err != nil {
		return "", 0, noCleanup, errors.Join(err, cleanup())
	}
	return r.Image, r.Applied, cleanup, nil
}
