package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// compactTo writes p to f, compacted at revision at (server/storage/mvcc/key_index.go, compact).
// Of each key's records up to that revision it keeps only the last one. It drops that too if it is
// a tombstone, unless the tombstone is at exactly that revision.
func compactTo(ctx context.Context, f *os.File, p *bolt.File, at int64) error {
	s, err := buildLiveIndex(ctx, p, at, true, filepath.Dir(f.Name()))
	if err != nil {
		return err
	}
	w := bolt.NewWriter(ctx, f, p.Meta.PageSize, nil)
	t := w.NewTree(string(schema.Key.Name()))
	ordinal := -1
	err = p.Each(ctx, s.buckets[string(schema.Key.Name())], func(_ bolt.Location, key, value []byte) error {
		ordinal++
		r, err := parseRevision(key)
		if err != nil {
			return err
		}
		// A compaction keeps later records, the records that are live at its revision, and
		// tombstones at exactly that revision.
		survivesCompaction := r.main > at || s.isLive(ordinal) || r.tombstone && r.main == at
		if survivesCompaction {
			return t.Add(key, value)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := t.Finish(); err != nil {
		return err
	}
	meta, err := readBucket(ctx, p, s.buckets, schema.Meta.Name())
	if err != nil {
		return err
	}
	meta[string(schema.FinishedCompactKeyName)] = revision{main: at}.bytes()
	return finishCopy(w, s, map[string]smallBucket{string(schema.Meta.Name()): meta}, p.Meta.TxID)
}

// compactFile replaces the db at work with a copy compacted at revision at.
func compactFile(ctx context.Context, work string, at int64) (err error) {
	p, err := bolt.Open(work)
	if err != nil {
		return err
	}
	defer p.Close()
	next := work + ".compact"
	f, err := os.OpenFile(next, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = errors.Join(compactTo(ctx, f, p, at), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(next))
	}
	return os.Rename(next, work)
}
