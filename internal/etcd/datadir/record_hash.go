package datadir

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"time"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// RecordHash is a checksum of a db's keys and their history, up to a revision. Two are comparable if
// they are for the same revision and have the same CompactRevision. It is not etcd's HashKV.
type RecordHash struct {
	Sum             uint32 `json:"sum"`
	CompactRevision int64  `json:"compactRevision"`
	// Compacted is true if there is no Sum, because a compaction was running or had passed the revision.
	Compacted bool `json:"compacted,omitempty"`
	// Damaged is true if there is no Sum, because the db's pages are damaged.
	Damaged bool `json:"damaged,omitempty"`
}

const (
	// hashPieceBytes takes about a millisecond to read. etcd usually commits every 100 ms.
	hashPieceBytes = 1 << 20
	// committedWithin is how long etcd may take to write a revision to its db, and compactedWithin to
	// finish a compaction.
	committedWithin, compactedWithin = 5 * time.Second, time.Minute
)

// HashRecords returns the RecordHash of a snapshot file.
func HashRecords(ctx context.Context, path string, revision int64) (RecordHash, error) {
	h := recordHasher{path: path, revision: revision}
	return h.run(ctx)
}

// HashRunning returns the RecordHash of a running member's db. Unlike HashKV, it does not delay etcd's
// writes: it takes no lock, and uses at most half a core. It fails if no etcd has the file open.
//
// It reads the file in pieces, and repeats a piece if etcd has committed meanwhile. The pieces may be
// from different transactions, because only a compaction changes the records of past revisions.
func HashRunning(ctx context.Context, dbPath string, revision int64) (RecordHash, error) {
	h := recordHasher{path: dbPath, revision: revision, running: true}
	return h.run(ctx)
}

type recordHasher struct {
	path     string
	revision int64
	running  bool
}

// hashProgress is the state after a piece.
type hashProgress struct {
	RecordHash
	// last is the key of the last record that was read, or nil before the first piece.
	last []byte
	done bool
}

var (
	errRevisionUnwritten = i18n.Errorf("the db does not have that revision")
	errCompacting        = i18n.Errorf("a compaction is in progress")
)

func (h recordHasher) run(ctx context.Context) (RecordHash, error) {
	var at hashProgress
	begin, size := time.Now(), hashPieceBytes
	for !at.done {
		pieceBegin := time.Now()
		next, err := h.readPiece(ctx, at, size)
		pause := time.Since(pieceBegin)
		_, damaged := errors.AsType[*bolt.Defect](err)
		switch {
		case err == nil:
			at, size = next, min(2*size, hashPieceBytes)
		case errors.Is(err, ErrConcurrentWrite):
			size = max(size/2, 1)
		case h.mayWaitFor(err, time.Since(begin)):
			pause = 20 * time.Millisecond
		case errors.Is(err, errCompacting):
			return RecordHash{Compacted: true}, nil
		case damaged:
			return RecordHash{Damaged: true}, nil
		default:
			return RecordHash{}, i18n.Errorf("hash %s at revision %d: %w", h.path, h.revision, err)
		}
		if h.running && wait.Sleep(ctx, pause) != nil {
			return RecordHash{}, ctx.Err()
		}
	}
	return at.RecordHash, nil
}

// mayWaitFor reports whether a running etcd can still be expected to remove the cause of err.
func (h recordHasher) mayWaitFor(err error, waited time.Duration) bool {
	if errors.Is(err, errRevisionUnwritten) {
		return h.running && waited < committedWithin
	}
	return h.running && errors.Is(err, errCompacting) && waited < compactedWithin
}

// readPiece adds about size bytes of records. It opens the file each time, because a defragmentation replaces it.
func (h recordHasher) readPiece(ctx context.Context, at hashProgress, size int) (hashProgress, error) {
	dbFile, err := bolt.Open(h.path)
	if err != nil {
		return at, err
	}
	defer dbFile.Close()
	if h.running && !dbFile.InUse {
		return at, i18n.Errorf("no running etcd has the file open")
	}
	at, err = h.addRecords(ctx, dbFile, at, size)
	if !dbFile.Consistent() {
		return at, ErrConcurrentWrite
	}
	return at, err
}

func (h recordHasher) addRecords(ctx context.Context, dbFile *bolt.File, at hashProgress, size int) (hashProgress, error) {
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return at, err
	}
	compacted, err := h.compactRevision(ctx, dbFile, buckets)
	if err != nil {
		return at, err
	}
	if compacted > h.revision {
		return hashProgress{RecordHash: RecordHash{Compacted: true}, done: true}, nil
	}
	if compacted != at.CompactRevision { // it may have removed records that were already added
		at = hashProgress{RecordHash: RecordHash{CompactRevision: compacted}}
	}
	table, from := crc32.MakeTable(crc32.Castagnoli), at.last
	at.last, at.done = nil, true
	err = dbFile.EachFrom(ctx, buckets[string(schema.Key.Name())], from, func(where bolt.Location, key, value []byte) error {
		r, err := parseRevision(key)
		switch {
		case err != nil:
			return bolt.NewDefect(dbFile.Offset(where), "%v", err)
		case r.main > h.revision:
			return io.EOF
		case bytes.Compare(key, from) <= 0,
			r.tombstone && r.main <= compacted: // only some etcd versions keep it
			return nil
		}
		at.Sum = crc32.Update(crc32.Update(at.Sum, table, key), table, value)
		if size -= len(key) + len(value); size <= 0 {
			at.last, at.done = bytes.Clone(key), false
			return io.EOF
		}
		return nil
	})
	if err == io.EOF { //nolint:errorlint // a read error that wraps io.EOF is not the end of the piece
		err = nil
	}
	return at, err
}

// compactRevision returns the revision of the last compaction. It fails unless that has finished, and
// the db has the revision to hash.
func (h recordHasher) compactRevision(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket) (int64, error) {
	meta, err := readBucket(ctx, dbFile, buckets, schema.Meta.Name())
	if err != nil {
		return 0, err
	}
	db := cluster.DB{CompactRevision: int64(bigEndian(meta[string(schema.FinishedCompactKeyName)]))}
	if int64(bigEndian(meta[string(schema.ScheduledCompactKeyName)])) > db.CompactRevision {
		return 0, errCompacting
	}
	if err := readRevision(ctx, dbFile, buckets, &db); err != nil {
		return 0, err
	}
	if db.Revision < h.revision {
		return 0, errRevisionUnwritten
	}
	return db.CompactRevision, nil
}
