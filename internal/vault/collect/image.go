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
// that is a copy under scratchDir with the missing entries applied, which done removes.
// An empty walDir selects the WAL in the data dir.
func Image(ctx context.Context, dataDir, walDir, scratchDir string) (db string, applied int, done func() error, err error) {
	member := datadir.MemberDir(dataDir)
	walDir = cmp.Or(walDir, filepath.Join(member, "wal"))
	db = filepath.Join(member, "snap", "db")
	nothing := func() error { return nil }
	d, err := datadir.InspectCopy(ctx, dataDir, walDir, true)
	if err != nil || d.DB.OK && d.Log.OK && d.Log.Value.ReachIndex <= d.DB.Value.ConsistentIndex {
		return cmp.Or(d.Received, db), 0, nothing, err
	}
	work, done, err := durable.MakeTempDir(scratchDir, "salvor-snapshot-")
	if err != nil {
		return "", 0, nothing, err
	}
	r, err := datadir.Salvage(ctx, datadir.Source{DB: db, WALDir: walDir}, filepath.Join(work, "image.db"), nil)
	if err != nil {
		return "", 0, nothing, errors.Join(err, done())
	}
	return r.Image, r.Applied, done, nil
}
