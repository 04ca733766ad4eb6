package datadir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// pageReader collects the readable records of a broken db.
type pageReader struct {
	file   *bolt.File
	meter  *progressMeter
	report RecoveredPages
	// root is the page number of the root bucket, which lists the buckets.
	root    uint64
	buckets map[string]bolt.Bucket
	records []foundRecord
	// reached marks the pages that are reachable in the tree. lost holds the revision ranges of its
	// broken pages.
	reached bitmap
	lost    []RevisionRange
	// treeEnd is the latest revision in the tree, or 0 if the tree's right edge is broken.
	treeEnd int64
	// damagedKeyRevision is the newest revision whose key is partly zeroed. That record
	// could have changed or deleted any older object.
	damagedKeyRevision int64
}

type foundRecord struct {
	revision revision
	page     uint32
	index    uint16
	// stray is set outside the tree. suspect is set if copies of the record differ or it
	// overlaps an all-zero sector.
	stray, suspect bool
}

// openPageReader opens a db in any condition, even without a valid meta page.
func openPageReader(path string) (*pageReader, error) {
	dbFile, err := bolt.Open(path)
	if err != nil {
		if dbFile, err = bolt.OpenBroken(path, err); err != nil {
			return nil, err
		}
	}
	if dbFile.InUse {
		dbFile.Close()
		return nil, ErrInUse
	}
	return &pageReader{file: dbFile, root: dbFile.Meta.Root, report: RecoveredPages{PageSize: dbFile.Meta.PageSize}}, nil
}

// collect finds the root, the records still in the tree, and the records in unreachable pages.
func (sc *pageReader) collect(ctx context.Context) error {
	sc.report.Tree = "newest"
	if !sc.readRoot(ctx) {
		if err := sc.findRoot(ctx); err != nil {
			return err
		}
	}
	sc.reached = bitmap{}
	sc.walkKeys(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	return sc.collectStrays(ctx)
}

// readRoot reads the list of buckets and reports whether it includes the key bucket.
func (sc *pageReader) readRoot(ctx context.Context) bool {
	if sc.root < 2 || sc.root >= sc.file.Meta.End {
		return false
	}
	buckets, err := sc.file.Buckets(ctx)
	if err != nil {
		return false
	}
	_, hasKeyBucket := buckets[string(schema.Key.Name())]
	sc.buckets = buckets
	return hasKeyBucket
}

// findRoot looks for a root left by an earlier transaction. Of the leaves that list etcd's buckets, it
// picks the one with the highest consistent index.
func (sc *pageReader) findRoot(ctx context.Context) error {
	sc.report.Tree, sc.buckets = "none", nil
	var bestPage uint64
	bestIndex := uint64(0)
	err := sc.file.EachPage(ctx, func(pg bolt.Page) {
		if !pg.ListsBucket(schema.Key.Name()) {
			return
		}
		sc.file.Meta.Root = pg.Number
		buckets, err := sc.file.Buckets(ctx)
		if err != nil {
			return
		}
		meta, err := readBucket(ctx, sc.file, buckets, schema.Meta.Name())
		index := bigEndian(meta[string(schema.MetaConsistentIndexKeyName)])
		if err == nil && (bestPage == 0 || index > bestIndex) {
			bestPage, bestIndex = pg.Number, index
		}
	})
	if err != nil || bestPage == 0 {
		return err
	}
	sc.root, sc.file.Meta.Root, sc.report.Tree = bestPage, bestPage, "stale"
	sc.buckets, err = sc.file.Buckets(ctx)
	return err
}

// walkKeys collects the records in the tree and notes its broken pages.
func (sc *pageReader) walkKeys(ctx context.Context) {
	b, ok := sc.buckets[string(schema.Key.Name())]
	if !ok {
		return
	}
	if b.Root == 0 {
		if pg, err := sc.file.Inline(b); err == nil {
			sc.addLeaf(pg, false)
		}
		sc.treeEnd = sc.latestRevision()
		return
	}
	if sc.walkSubtree(ctx, b.Root, 0, nil, nil) {
		sc.treeEnd = max(sc.latestRevision(), 1)
	}
}

func (sc *pageReader) latestRevision() int64 {
	newest := int64(0)
	for _, f := range sc.records {
		newest = max(newest, f.revision.main)
	}
	return newest
}

// walkSubtree collects the records under a page whose keys must be in [low, high). It reports whether the
// subtree's right edge is readable.
func (sc *pageReader) walkSubtree(ctx context.Context, number uint64, depth int, low, high []byte) (rightEdgeReadable bool) {
	if ctx.Err() != nil {
		return false
	}
	if number < sc.file.Meta.End && sc.reached.has(int(number)) {
		sc.addBroken(number, low, high, i18n.Textf("page %d is used twice", number))
		return false
	}
	pg, err := sc.file.Page(number, depth+1)
	if err != nil {
		what := i18n.ErrorText(err)
		var d *bolt.Defect
		if errors.As(err, &d) {
			what = d.What // the offset is reported separately
		}
		sc.addBroken(number, low, high, what)
		return false
	}
	if pg.IsLeaf() {
		if !sc.addLeaf(pg, false) {
			sc.addBroken(number, low, high, i18n.Textf("page %d does not contain valid key records", number))
			return false
		}
		sc.report.Leaves++
		sc.markReached(pg)
		return true
	}
	sc.markReached(pg)
	for i := range pg.Count {
		child, key, next, ok := pg.Child(i, low, high)
		if !ok {
			sc.addBroken(number, low, high, i18n.Textf("page %d: branch key %d is out of order or out of bounds", number, i))
			rightEdgeReadable = false
			continue
		}
		rightEdgeReadable = sc.walkSubtree(ctx, child, depth+1, bytes.Clone(key), bytes.Clone(next))
	}
	return rightEdgeReadable
}

func (sc *pageReader) markReached(pg bolt.Page) {
	for n := pg.Number; n <= pg.Number+uint64(pg.Overflow); n++ {
		sc.reached.set(int(n))
	}
}

// addBroken records an unreadable page of the tree and the revision range that it covered.
func (sc *pageReader) addBroken(number uint64, low, high []byte, what i18n.Text) {
	sc.report.Broken++
	if len(sc.report.Damage) < MaxPageList {
		offset := int64(number) * int64(sc.file.Meta.PageSize)
		sc.report.Damage = append(sc.report.Damage, cluster.NewDamage(cluster.DamageDB, sc.file.Name(), offset, what))
	}
	var lost RevisionRange
	if r, err := parseRevision(low); err == nil {
		lost.First = r.main
	}
	if r, err := parseRevision(high); err == nil {
		lost.Last = r.main
	}
	sc.lost = append(sc.lost, lost)
}

// kubernetesTrailer ends every unencrypted object that Kubernetes stores as protobuf: the
// empty contentEncoding and contentType fields of runtime.Unknown.
const kubernetesTrailer = "\x1a\x00\x22\x00"

// addLeaf collects the records of a leaf of the key bucket. If any element is not a valid record, it
// collects nothing and returns false.
func (sc *pageReader) addLeaf(pg bolt.Page, stray bool) bool {
	if pg.Number > 1<<32-1 {
		return false
	}
	before := len(sc.records)
	var last []byte
	for i := range pg.Count {
		flags, key, value, ok := pg.Leaf(i)
		if !ok || flags != 0 || (i > 0 && bytes.Compare(last, key) >= 0) || !isRecord(key, value) {
			sc.records = sc.records[:before]
			return false
		}
		last = key
		r, _ := parseRevision(key)
		size := len(key) + len(value)
		if bytes.HasSuffix(value, []byte(kubernetesTrailer)) {
			size-- // its final zero may be the only byte in a sector
		}
		sc.records = append(sc.records, foundRecord{revision: r, page: uint32(pg.Number), index: uint16(i), stray: stray, suspect: pg.HasZeroSector(i, size)})
	}
	return true
}

// isRecord reports whether mvcc could have written this element.
func isRecord(key, value []byte) bool {
	r, err := parseRevision(key)
	if err != nil {
		return false
	}
	if len(value) == 0 && !r.tombstone {
		return true // etcdutl's revision bump
	}
	rec, err := parseRecord(value)
	return err == nil && validateRecord(rec, r) == nil
}

// collectStrays collects the records of leaves outside the tree, and sorts all records by revision.
func (sc *pageReader) collectStrays(ctx context.Context) error {
	nextUnclaimed := uint64(0)
	err := sc.file.EachPage(ctx, func(pg bolt.Page) {
		sc.meter.add(int64(sc.file.Meta.PageSize) * (1 + int64(pg.Overflow)))
		if pg.Number < nextUnclaimed || !pg.IsLeaf() || pg.Count == 0 || sc.reached.has(int(pg.Number)) {
			return
		}
		if sc.addLeaf(pg, true) {
			sc.report.Strays++
			nextUnclaimed = pg.Number + uint64(pg.Overflow) + 1
		}
	})
	sc.file.ReadAhead = false
	slices.SortFunc(sc.records, func(a, b foundRecord) int {
		// The copy in the tree comes first.
		return cmp.Or(a.revision.compare(b.revision), falseFirst(a.stray, b.stray), cmp.Compare(a.page, b.page))
	})
	return err
}

// compare orders revisions as the key bucket does. A tombstone sorts after a put.
func (r revision) compare(o revision) int {
	return cmp.Or(cmp.Compare(r.main, o.main), cmp.Compare(r.sub, o.sub), falseFirst(r.tombstone, o.tombstone))
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
