package datadir

import (
	"bytes"
	"context"
	"io"
	"math"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
)

// Lookup is an index of the keys that are live at one revision of a db. It keeps the keys in memory,
// with 16 bytes of overhead each, and reads values on demand. The file stays open but not locked. A
// Lookup is safe for concurrent use.
type Lookup struct {
	path     string
	revision int64
	file     *bolt.File
	bucket   bolt.Bucket
	keys     *spill.Sorter
}

// OpenLookup indexes a stopped member's db or a snapshot file at atRevision, which must not be
// compacted; 0 means the latest revision. It fails on any damage, or with ErrInUse. The caller must
// close the Lookup, but may unlink the file before that.
func OpenLookup(ctx context.Context, dbPath string, atRevision int64) (*Lookup, error) {
	dbFile, db, err := openAt(ctx, dbPath, atRevision)
	if err != nil {
		return nil, i18n.Errorf("read %s: %w", dbPath, err)
	}
	l := &Lookup{path: dbPath, revision: db.Revision, file: dbFile, keys: spill.NewSorter("", math.MaxInt)}
	if err := l.buildIndex(ctx); err != nil {
		l.Close()
		return nil, i18n.Errorf("read %s: %w", dbPath, err)
	}
	dbFile.Unlock() // a Lookup may stay open for hours, and must not block etcd from starting
	return l, nil
}

// buildIndex collects the locations of the live records and sorts them by key.
func (l *Lookup) buildIndex(ctx context.Context) error {
	live, err := buildLiveIndex(ctx, l.file, l.revision, false, "")
	if err != nil {
		return err
	}
	l.bucket = live.buckets[string(schema.Key.Name())]
	err = live.eachLive(ctx, func(at bolt.Location, _, value []byte) error {
		r, err := parseRecord(value)
		if err != nil {
			return err
		}
		return l.keys.Add(r.key, at)
	})
	l.keys.Sort()
	return err
}

// Close closes the file.
func (l *Lookup) Close() {
	l.file.Close()
	l.keys.Close()
}

// Revision returns the revision that was indexed.
func (l *Lookup) Revision() int64 { return l.revision }

// Keys calls visit, in order, for the live keys that start with prefix and are not less than from,
// until visit returns false. It reads no values. key is valid only during the call.
func (l *Lookup) Keys(prefix, from string, visit func(key []byte) bool) {
	_ = l.keys.EachWithPrefix(prefix, from, func(key []byte, _ bolt.Location) error {
		if !visit(key) {
			return io.EOF // stops the iteration
		}
		return nil
	})
}

// recheckEvery is the number of records between checks for concurrent writes to the db.
const recheckEvery = 64

// Each calls visit, in key order, for the live records whose key starts with prefix and is not less
// than from. kv is valid only during the call. An error from visit stops the iteration and is returned
// unchanged. ErrConcurrentWrite means that etcd has since started and written to the file, so the last
// records visited may be corrupt.
func (l *Lookup) Each(ctx context.Context, prefix, from string, visit func(kv *mvccpb.KeyValue) error) error {
	r := l.file.Clone()
	r.ReadAhead = false // key order means random access
	var kv mvccpb.KeyValue
	var visitErr error
	seen := 0
	err := l.keys.EachWithPrefix(prefix, from, func(key []byte, at bolt.Location) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if seen++; seen%recheckEvery == 0 && !l.file.Unchanged() {
			return ErrConcurrentWrite
		}
		_, value, err := r.At(l.bucket, at)
		if err != nil {
			return err
		}
		if err := proto.Unmarshal(value, &kv); err != nil {
			return err
		}
		if !bytes.Equal(kv.Key, key) {
			return i18n.Errorf("a record has moved since the db was indexed")
		}
		visitErr = visit(&kv)
		return visitErr
	})
	switch {
	case ctx.Err() != nil:
		return err
	case seen > 0 && !l.file.Unchanged():
		return i18n.Errorf("read %s: %w", l.path, ErrConcurrentWrite)
	case err != nil && visitErr == nil:
		return i18n.Errorf("read %s: %w", l.path, err)
	}
	return err
}
