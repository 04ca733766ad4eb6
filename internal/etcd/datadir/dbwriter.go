package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// readBuckets reads small buckets into memory. A missing bucket is treated as empty.
func readBuckets(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, names [][]byte) (map[string]smallBucket, error) {
	contents := map[string]smallBucket{}
	for _, name := range names {
		m, err := readBucket(ctx, dbFile, buckets, name)
		if err != nil {
			return nil, i18n.Errorf("bucket %q: %w", name, err)
		}
		contents[string(name)] = m
	}
	return contents, nil
}

// writeCompact writes a new db to f that contains only the live records, as an mvcc compaction would
// leave them, in full pages. The buckets in rewritten replace the source's; all others are copied.
func writeCompact(ctx context.Context, f *os.File, index *liveIndex, rewritten map[string]smallBucket, onProgress func(int)) error {
	w := bolt.NewWriter(ctx, f, index.file.Meta.PageSize, onProgress)
	t := w.NewTree(string(schema.Key.Name()))
	if err := index.eachLive(ctx, func(_ bolt.Location, key, value []byte) error { return t.Add(key, value) }); err != nil {
		return err
	}
	if err := t.Finish(); err != nil {
		return err
	}
	return finishCopy(w, index, rewritten, 1)
}

// finishCopy is like finishDB, but first copies the source's buckets that are neither written yet nor
// rewritten.
func finishCopy(w *bolt.Writer, source *liveIndex, rewritten map[string]smallBucket, txid uint64) error {
	for name, b := range source.buckets {
		if w.Has(name) || rewritten[name] != nil {
			continue
		}
		if err := w.Copy(name, source.file, b); err != nil {
			return i18n.Errorf("bucket %q: %w", name, err)
		}
	}
	return finishDB(w, rewritten, txid)
}

// finishDB writes the rewritten buckets and commits. It also creates any missing bucket that etcd
// would create at startup.
func finishDB(w *bolt.Writer, rewritten map[string]smallBucket, txid uint64) error {
	for name, b := range rewritten {
		if err := w.Put(name, b); err != nil {
			return err
		}
	}
	for _, b := range schema.AllBuckets {
		if name := string(b.Name()); !w.Has(name) {
			if err := w.Put(name, nil); err != nil {
				return err
			}
		}
	}
	return w.Commit(txid)
}

// writeOverlay modifies f, a copy of dbFile's pages, by replacing the rewritten buckets and, if bump is
// not nil, appending one record to the key bucket.
func writeOverlay(ctx context.Context, f *os.File, dbFile *bolt.File, rewritten map[string]smallBucket, bump *revision) error {
	w, err := bolt.Extend(ctx, f, dbFile)
	if err == nil && bump != nil {
		err = w.AppendKey(string(schema.Key.Name()), dbFile, bump.bytes())
	}
	if err != nil {
		return err
	}
	return finishDB(w, rewritten, dbFile.Meta.TxID+1)
}

// compactTo writes dbFile to f, compacted at revision at (server/storage/mvcc/key_index.go, compact).
// Of each key's records up to that revision it keeps only the last one. It drops that too if it is
// a tombstone, unless the tombstone is at exactly that revision.
func compactTo(ctx context.Context, f *os.File, dbFile *bolt.File, at int64) error {
	index, err := buildLiveIndex(ctx, dbFile, at, true, filepath.Dir(f.Name()))
	if err != nil {
		return err
	}
	w := bolt.NewWriter(ctx, f, dbFile.Meta.PageSize, nil)
	t := w.NewTree(string(schema.Key.Name()))
	ordinal := -1
	err = dbFile.Each(ctx, index.buckets[string(schema.Key.Name())], func(_ bolt.Location, key, value []byte) error {
		ordinal++
		r, err := parseRevision(key)
		if err != nil {
			return err
		}
		// A compaction keeps later records, the records that are live at its revision, and
		// tombstones at exactly that revision.
		survivesCompaction := r.main > at || index.live.has(ordinal) || r.tombstone && r.main == at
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
	meta, err := readBucket(ctx, dbFile, index.buckets, schema.Meta.Name())
	if err != nil {
		return err
	}
	meta[string(schema.FinishedCompactKeyName)] = revision{main: at}.bytes()
	return finishCopy(w, index, map[string]smallBucket{string(schema.Meta.Name()): meta}, dbFile.Meta.TxID)
}

// compactFile replaces the db at work with a copy compacted at revision at.
func compactFile(ctx context.Context, work string, at int64) (err error) {
	dbFile, err := bolt.Open(work)
	if err != nil {
		return err
	}
	defer dbFile.Close()
	next := work + ".compact"
	f, err := os.OpenFile(next, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = errors.Join(compactTo(ctx, f, dbFile, at), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(next))
	}
	return os.Rename(next, work)
}
