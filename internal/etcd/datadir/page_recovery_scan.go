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
	p *bolt.File
	m *progressMeter
	r RecoveredPages
	// root is the page number of the root bucket, and all the buckets that it lists.
	root    uint64
	all     map[string]bolt.Bucket
	records []foundRecord
	// reached marks the pages that are reachable in the tree. lost holds the revision ranges of its
	// broken pages.
	reached bitmap
	lost    []RevisionRange
	// end is the latest revision in the tree, or 0 if the tree's right edge is broken.
	end int64
	// damagedKeyRevision is the newest revision whose key is partly zeroed. That record
	// could have changed or deleted any older object.
	damagedKeyRevision int64
}

// foundRecord is the revision and location of a recovered record.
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
	p, err := bolt.Open(path)
	if err != nil {
		if p, err = bolt.OpenBroken(path, err); err != nil {
			return nil, err
		}
	}
	if p.InUse {
		p.Close()
		return nil, ErrInUse
	}
	return &pageReader{p: p, root: p.Meta.Root, r: RecoveredPages{PageSize: p.Meta.PageSize}}, nil
}

// collect finds the root, the records still in the tree, and the records in unreachable pages.
func (sc *pageReader) collect(ctx context.Context) error {
	sc.r.Tree = "newest"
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
	if sc.root < 2 || sc.root >= sc.p.Meta.End {
		return false
	}
	all, err := sc.p.Buckets(ctx)
	if err != nil {
		return false
	}
	_, keys := all[string(schema.Key.Name())]
	sc.all = all
	return keys
}

// findRoot looks for a root left by an earlier transaction. Of the leaves that list etcd's buckets, it
// picks the one with the highest consistent index.
func (sc *pageReader) findRoot(ctx context.Context) error {
	sc.r.Tree, sc.all = "none", nil
	var best uint64
	newest := uint64(0)
	err := sc.p.EachPage(ctx, func(pg bolt.Page) {
		if !pg.ListsBucket(schema.Key.Name()) {
			return
		}
		sc.p.Meta.Root = pg.Number
		all, err := sc.p.Buckets(ctx)
		if err != nil {
			return
		}
		meta, err := readBucket(ctx, sc.p, all, schema.Meta.Name())
		index := bigEndian(meta[string(schema.MetaConsistentIndexKeyName)])
		if err == nil && (best == 0 || index > newest) {
			best, newest = pg.Number, index
		}
	})
	if err != nil || best == 0 {
		return err
	}
	sc.root, sc.p.Meta.Root, sc.r.Tree = best, best, "stale"
	sc.all, err = sc.p.Buckets(ctx)
	return err
}

// walkKeys collects the records in the tree and notes its broken pages.
func (sc *pageReader) walkKeys(ctx context.Context) {
	b, ok := sc.all[string(schema.Key.Name())]
	if !ok {
		return
	}
	if b.Root == 0 {
		if pg, err := sc.p.Inline(b); err == nil {
			sc.addLeaf(pg, false)
		}
		sc.end = sc.last()
		return
	}
	if sc.subtree(ctx, b.Root, 0, nil, nil) {
		sc.end = max(sc.last(), 1)
	}
}

// last returns the latest revision collected so far.
func (sc *pageReader) last() int64 {
	newest := int64(0)
	for _, f := range sc.records {
		newest = max(newest, f.revision.main)
	}
	return newest
}

// subtree collects the records under a page whose keys must be in [low, high). It reports whether the
// subtree's right edge is readable.
func (sc *pageReader) subtree(ctx context.Context, number uint64, depth int, low, high []byte) (edge bool) {
	if ctx.Err() != nil {
		return false
	}
	if number < sc.p.Meta.End && sc.reached.has(int(number)) {
		sc.addBroken(number, low, high, i18n.Textf("page %d is used twice", number))
		return false
	}
	pg, err := sc.p.Page(number, depth+1)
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
		sc.r.Leaves++
		sc.reach(pg)
		return true
	}
	sc.reach(pg)
	for i := range pg.Count {
		child, key, next, ok := pg.Child(i, low, high)
		if !ok {
			sc.addBroken(number, low, high, i18n.Textf("page %d: branch key %d is out of order or out of bounds", number, i))
			edge = false
			continue
		}
		edge = sc.subtree(ctx, child, depth+1, bytes.Clone(key), bytes.Clone(next))
	}
	return edge
}

func (sc *pageReader) reach(pg bolt.Page) {
	for n := pg.Number; n <= pg.Number+uint64(pg.Overflow); n++ {
		sc.reached.set(int(n))
	}
}

// addBroken records an unreadable page of the tree and the revision range that it covered.
func (sc *pageReader) addBroken(number uint64, low, high []byte, what i18n.Text) {
	sc.r.Broken++
	if len(sc.r.Damage) < MaxPageList {
		offset := int64(number) * int64(sc.p.Meta.PageSize)
		sc.r.Damage = append(sc.r.Damage, cluster.NewDamage(cluster.DamageDB, sc.p.Name(), offset, what))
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
	skip := uint64(0)
	err := sc.p.EachPage(ctx, func(pg bolt.Page) {
		sc.m.add(int64(sc.p.Meta.PageSize) * (1 + int64(pg.Overflow)))
		if pg.Number < skip || !pg.IsLeaf() || pg.Count == 0 || sc.reached.has(int(pg.Number)) {
			return
		}
		if sc.addLeaf(pg, true) {
			sc.r.Strays++
			skip = pg.Number + uint64(pg.Overflow) + 1
		}
	})
	sc.p.ReadAhead = false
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

// falseFirst compares two booleans for sorting.
func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
