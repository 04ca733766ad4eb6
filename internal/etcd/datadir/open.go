package datadir

import (
	"cmp"
	"context"
	"io"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// ErrInUse is returned when an operation needs a stopped member but its etcd is running.
var ErrInUse error = inUseError{i18n.Errorf("in use by a running etcd: stop the member first, or query it through the etcd API")}

// inUseError has a reason, so that a caller on another host can recognize it.
type inUseError struct{ error }

// Unwrap returns the underlying error, which makes the message translatable.
func (e inUseError) Unwrap() error        { return e.error }
func (inUseError) Reason() cluster.Reason { return cluster.ReasonInUse }

// ReadMetadata returns the revisions, members and other metadata of a stopped member's db or a
// snapshot file. It reads only a few dozen pages, verifies nothing else and does not set InUse. It
// returns ErrInUse if etcd has the db open.
func ReadMetadata(ctx context.Context, dbPath string) (cluster.DB, error) {
	dbFile, db, err := openWithFacts(ctx, dbPath)
	if err != nil {
		return db, i18n.Errorf("read %s: %w", dbPath, err)
	}
	dbFile.Close()
	return db, nil
}

// openStopped opens a db. It returns ErrInUse if etcd has the db open.
func openStopped(path string) (*bolt.File, error) {
	dbFile, err := bolt.Open(path)
	if err == nil && dbFile.InUse {
		dbFile.Close()
		return nil, ErrInUse
	}
	return dbFile, err
}

// openWithFacts is like openStopped, but also reads the db's metadata.
func openWithFacts(ctx context.Context, path string) (*bolt.File, cluster.DB, error) {
	dbFile, err := openStopped(path)
	if err != nil {
		return nil, cluster.DB{}, err
	}
	db, err := dbFacts(ctx, dbFile)
	if err != nil {
		dbFile.Close()
		return nil, db, err
	}
	return dbFile, db, nil
}

// openAt is like openWithFacts, but prepares for reading the whole db at a revision; 0 means the latest.
// It fails if the db does not have that revision, and otherwise sets db.Revision to it.
func openAt(ctx context.Context, path string, revision int64) (dbFile *bolt.File, db cluster.DB, err error) {
	if dbFile, db, err = openWithFacts(ctx, path); err != nil {
		return nil, db, err
	}
	revision = cmp.Or(revision, db.Revision)
	if revision < db.CompactRevision || revision > db.Revision {
		dbFile.Close()
		return nil, db, i18n.Errorf("the db has revisions %d to %d, but not %d", db.CompactRevision, db.Revision, revision)
	}
	db.Revision = revision
	dbFile.Warm(ctx)
	return dbFile, db, nil
}

// ErrConcurrentWrite means that etcd wrote to a db while it was being read without a lock.
var ErrConcurrentWrite = i18n.Errorf("etcd wrote to the db while it was being read: stop etcd, or save a snapshot and inspect that instead")

// ReadIdle passes the bytes of a db to read, also if etcd has it open. It returns ErrConcurrentWrite if etcd has
// committed meanwhile.
func ReadIdle(dbPath string, read func(r io.Reader, size int64) error) error {
	dbFile, err := bolt.Open(dbPath)
	if err != nil {
		return err
	}
	defer dbFile.Close()
	f, err := os.Open(dbPath)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := read(idleReader{io.LimitReader(f, dbFile.Size), dbFile}, dbFile.Size); err != nil {
		return err
	}
	if !dbFile.Unchanged() {
		return ErrConcurrentWrite
	}
	return nil
}

// idleReader fails once etcd has committed, so that the db of a busy member is not read to its end in vain.
type idleReader struct {
	io.Reader
	db *bolt.File
}

func (r idleReader) Read(p []byte) (int, error) {
	if !r.db.Unchanged() {
		return 0, ErrConcurrentWrite
	}
	return r.Reader.Read(p)
}

// watchEvery is the number of leaves, about 4 MiB, between checks for a commit during an unlocked
// read.
const watchEvery = 1024

// stopOnCommit wraps visit so that an unlocked walk stops with ErrConcurrentWrite soon after a commit.
func stopOnCommit(dbFile *bolt.File, visit bolt.Visitor) bolt.Visitor {
	if dbFile.Locked() {
		return visit
	}
	leaves, leaf := 0, uint64(0)
	return func(at bolt.Location, key, value []byte) error {
		if at.Page != leaf {
			leaf = at.Page
			if leaves++; leaves%watchEvery == 0 && !dbFile.Unchanged() {
				return ErrConcurrentWrite
			}
		}
		return visit(at, key, value)
	}
}
