package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// compactTo writes p to f, compacted at revision at (server/storage/mvcc/key_index.go, compact).
// Of each key's records up to that revision it keeps only the last one. It drops that too if it is
// a tombstone, unless the tombstone is at exactly that revision.
func compactTo(ctx context.Context, f *os.File, p *pageFile, at int64) error {
	s, err := buildLiveIndex(ctx, p, at, true, filepath.Dir(f.Name()))
	if err != nil {
		return err
	}
	w := newPageWriter(ctx, f, p.meta.pageSize, 2, nil)
	t := newTreeWriter(w)
	ordinal := -1
	err = p.each(ctx, s.buckets[string(schema.Key.Name())], func(_ location, key, value []byte) error {
		ordinal++
		r, err := parseRevision(key)
		if err != nil {
			return err
		}
		// A compaction keeps later records, the records that are live at its revision, and
		// tombstones at exactly that revision.
		survivesCompaction := r.main > at || s.isLive(ordinal) || r.tombstone && r.main == at
		if survivesCompaction {
			return t.add(0, key, value)
		}
		return nil
	})
	if err != nil {
		return err
	}
	root, err := t.finish()
	if err != nil {
		return err
	}
	refs := map[string][]byte{string(schema.Key.Name()): bucketRef(root, 0)}
	meta, err := readBucket(ctx, p, s.buckets, schema.Meta.Name())
	if err != nil {
		return err
	}
	meta[string(schema.FinishedCompactKeyName)] = revision{main: at}.bytes()
	rewritten := map[string]smallBucket{string(schema.Meta.Name()): meta}
	for name, b := range s.buckets {
		if refs[name] != nil || rewritten[name] != nil {
			continue
		}
		if refs[name], err = copyBucket(ctx, w, p, b); err != nil {
			return i18n.Errorf("bucket %q: %w", name, err)
		}
	}
	return finishDB(w, refs, rewritten, p.meta.txid)
}

// compactFile replaces the db at work with a copy compacted at revision at.
func compactFile(ctx context.Context, work string, at int64) (err error) {
	p, err := openPages(work)
	if err != nil {
		return err
	}
	defer p.close()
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
