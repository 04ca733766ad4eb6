package datadir

import (
	"context"
	"encoding/binary"
	"maps"
	"os"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// readRewrittenBuckets reads the buckets that a restore rewrites. A missing bucket is treated as
// empty.
func readRewrittenBuckets(ctx context.Context, p *pageFile, all map[string]bucket) (map[string]smallBucket, error) {
	own := map[string]smallBucket{}
	for _, name := range rewrittenBuckets() {
		m, err := readBucket(ctx, p, all, name)
		if err != nil {
			return nil, i18n.Errorf("bucket %q: %w", name, err)
		}
		own[string(name)] = m
	}
	return own, nil
}

// writeCompact writes a new db to f that contains only the live records, as an mvcc compaction would
// leave them, in full pages. The buckets in rewritten replace the source's; all others are copied.
func writeCompact(ctx context.Context, f *os.File, s *liveIndex, rewritten map[string]smallBucket, seen func(int)) error {
	w := newPageWriter(ctx, f, s.p.meta.pageSize, 2, seen)
	refs := map[string][]byte{}
	t := newTreeWriter(w)
	if err := s.eachLive(ctx, func(_ location, key, value []byte) error { return t.add(0, key, value) }); err != nil {
		return err
	}
	root, err := t.finish()
	if err != nil {
		return err
	}
	refs[string(schema.Key.Name())] = bucketRef(root, 0)
	for name := range s.buckets {
		if _, known := refs[name]; known || rewritten[name] != nil {
			continue
		}
		if refs[name], err = copyBucket(ctx, w, s.p, s.buckets[name]); err != nil {
			return i18n.Errorf("bucket %q: %w", name, err)
		}
	}
	return finishDB(w, refs, rewritten, 1)
}

// copyBucket copies b to w and returns its new root entry.
func copyBucket(ctx context.Context, w *pageWriter, p *pageFile, b bucket) ([]byte, error) {
	if b.root == 0 {
		var pairs []pair
		err := p.each(ctx, b, func(_ location, key, value []byte) error {
			pairs = append(pairs, pair{key, value})
			return nil
		})
		if err != nil {
			return nil, err
		}
		return writeSmallBucket(w, pairs)
	}
	t := newTreeWriter(w)
	if err := p.each(ctx, b, func(_ location, key, value []byte) error { return t.add(0, key, value) }); err != nil {
		return nil, err
	}
	root, err := t.finish()
	return bucketRef(root, 0), err
}

// finishDB writes the rewritten buckets, the root bucket and the meta pages. It also creates any
// missing bucket that etcd would create at startup.
func finishDB(w *pageWriter, refs map[string][]byte, rewritten map[string]smallBucket, txid uint64) error {
	var err error
	for name, b := range rewritten {
		if refs[name], err = writeSmallBucket(w, b.pairs()); err != nil {
			return err
		}
	}
	for _, b := range schema.AllBuckets {
		if refs[string(b.Name())] == nil {
			if refs[string(b.Name())], err = writeSmallBucket(w, nil); err != nil {
				return err
			}
		}
	}
	t := newTreeWriter(w)
	for _, name := range slices.Sorted(maps.Keys(refs)) {
		if err := t.add(bucketFlag, []byte(name), refs[name]); err != nil {
			return err
		}
	}
	root, err := t.finish()
	if err != nil {
		return err
	}
	return w.writeMetas(root, txid)
}

// writeOverlay modifies f, a copy of p's pages, by replacing the rewritten buckets and, if bump is
// not nil, appending one record to the key bucket. As in any bbolt transaction, the existing pages
// are left alone; new ones are written after them.
func writeOverlay(ctx context.Context, f *os.File, p *pageFile, rewritten map[string]smallBucket, bump *revision) error {
	w := newPageWriter(ctx, f, p.meta.pageSize, p.meta.end, nil)
	refs, err := readBucketRefs(ctx, p)
	if err != nil {
		return err
	}
	if key := string(schema.Key.Name()); bump != nil {
		if refs[key], err = appendRecord(ctx, w, p, refs[key], bump.bytes()); err != nil {
			return err
		}
	}
	return finishDB(w, refs, rewritten, p.meta.txid+1)
}

// readBucketRefs returns the raw root entry of each bucket, by name.
func readBucketRefs(ctx context.Context, p *pageFile) (map[string][]byte, error) {
	names := map[string][]byte{}
	w := treeWalk{p: p, ctx: ctx, element: func(_ location, _ uint32, key, value []byte) error {
		names[string(key)] = slices.Clone(value)
		return nil
	}}
	return names, w.bucket(p.root())
}

// appendRecord appends a record with an empty value to the bucket whose root entry is old, and
// returns the new root entry. It rewrites the pages on the path to the last record.
func appendRecord(ctx context.Context, w *pageWriter, p *pageFile, old, key []byte) ([]byte, error) {
	b, ok := asBucket(old, 0)
	if !ok {
		return nil, newDefect(-1, "the \"key\" bucket cannot be read")
	}
	if b.root == 0 {
		var pairs []pair
		err := p.each(ctx, b, func(_ location, key, value []byte) error {
			pairs = append(pairs, pair{key, value})
			return nil
		})
		if err != nil {
			return nil, err
		}
		return writeSmallBucket(w, append(pairs, pair{key: key}))
	}
	root, err := appendBelow(w, p, b.root, 0, key)
	return bucketRef(root, binary.NativeEndian.Uint64(old[8:])), err
}

// appendBelow rewrites the rightmost path of the subtree at page number, with the record appended,
// and returns the page number of the new subtree.
func appendBelow(w *pageWriter, p *pageFile, number uint64, depth int, key []byte) (uint64, error) {
	pg, err := p.page(number, depth)
	if err != nil {
		return 0, err
	}
	if pg.flags == branchPage {
		last := pg.count - 1
		_, child, ok := pg.branch(last)
		if !ok {
			return 0, newDefect(p.offset(location{page: number}), "the last element extends past the end of its page")
		}
		child, err := appendBelow(w, p, child, depth+1, key)
		if err != nil {
			return 0, err
		}
		next, b, err := w.page(branchPage, pg.count, len(pg.data))
		if err != nil {
			return 0, err
		}
		copy(b[pageHeaderSize:], pg.data[pageHeaderSize:])
		binary.NativeEndian.PutUint64(b[pageHeaderSize+last*elementSize+8:], child)
		return next, nil
	}
	var l openLeaf
	for i := range pg.count {
		flags, k, v, ok := pg.leaf(i)
		if !ok {
			return 0, newDefect(p.offset(location{page: number}), "an element extends past the end of its page")
		}
		l.elements = append(l.elements, leafElement{flags, len(k), len(v)})
		l.data = append(append(l.data, k...), v...)
	}
	l.elements = append(l.elements, leafElement{0, len(key), 0})
	l.data = append(l.data, key...)
	next, b, err := w.page(leafPage, len(l.elements), l.size())
	if err != nil {
		return 0, err
	}
	l.put(b)
	return next, nil
}
