package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// effectiveDB returns the file that etcd would use as its db at startup. That is path, unless the
// leader sent a newer snapshot that etcd stopped before installing (server/storage/backend.go,
// RecoverSnapshotBackend; for its name see server/etcdserver/api/snap/db.go). While etcd is
// running, it is always path.
func effectiveDB(ctx context.Context, path, walDir string) string {
	if path == "" {
		return "" // only the WAL is replayed
	}
	if sent, err := filepath.Glob(filepath.Join(filepath.Dir(path), "*.snap.db")); err != nil || len(sent) == 0 || walDir == "" {
		return path
	}
	l, err := wal.Read(ctx, walDir, false)
	if err != nil || l.Snapshot() == 0 {
		return path
	}
	received := filepath.Join(filepath.Dir(path), fmt.Sprintf("%016x.snap.db", l.Snapshot()))
	if _, err := os.Stat(received); err != nil {
		return path
	}
	dbFile, err := bolt.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return received
	}
	if err != nil {
		return path
	}
	defer dbFile.Close()
	if db, err := dbFacts(ctx, dbFile); err != nil || dbFile.InUse || db.ConsistentIndex >= l.Snapshot() {
		return path
	}
	return received
}
