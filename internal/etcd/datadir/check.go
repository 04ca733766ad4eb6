package datadir

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// checkResult is the result of walking a whole db.
type checkResult struct {
	inUse     int64 // bytes in reachable pages
	keys      int64 // live keys at the latest revision
	records   int64
	freePages int64 // unreachable pages, which in an intact db are the free ones
	defects   []*bolt.Defect
	// free holds the defects of the freelist. The data is intact despite them, but etcd would
	// corrupt it by writing to this file.
	free []*bolt.Defect
	// content holds the defects in the contents of records, as opposed to the page structure.
	content []*bolt.Defect
	checker *recordChecker
	buckets map[string]bolt.Bucket
}

// dataDefects returns the page defects followed by the record defects.
func (c checkResult) dataDefects() []*bolt.Defect {
	return append(slices.Clone(c.defects), c.content...)
}

// checkOptions selects what a check does in addition to verifying the db.
type checkOptions struct {
	// bare means that the directory contains snap and wal directly, without "member".
	bare bool
	// extra, if not nil, validates each key and value.
	extra func(key, value []byte) error
	// also, if not nil, is called for every record in the key bucket. objects makes
	// examineWithObjects keep track of the live records.
	also    bolt.Visitor
	objects bool
	// forecast, if not nil, also sees every record, and then counts the revisions that the WAL adds.
	forecast *forecast
	// bound lists the leases whose keys are collected. index keeps the state of every key after
	// the check; otherwise it may be discarded.
	bound map[int64]bool
	index bool
	// dir is the directory for spill files. slots limits the in-memory size of the key
	// table; 0 means the default.
	dir   string
	slots int
	// quick reads only the db's metadata and skips the walk.
	quick bool
	// unlocked also verifies a db that a running etcd has locked. The result is valid only if etcd
	// commits nothing in the meantime.
	unlocked bool
}

// check walks every page of a db and verifies its structure, as bbolt's tx.Check does. It also
// decodes every record in the key bucket, and checks it against its revision and against the
// previous record of the same key. The caller should read the file sequentially at the same time,
// so that the walk does not wait for a cold disk. It needs the memory of a spill.Tracker plus 40 bytes
// per lease.
func check(ctx context.Context, p *bolt.File, compacted int64, o checkOptions) (checkResult, error) {
	c := checkResult{defects: append([]*bolt.Defect(nil), p.MetaDefects...)}
	p.TrackPages()
	p.OnDefect = func(d *bolt.Defect) {
		if len(c.defects) < bolt.MaxDefects {
			c.defects = append(c.defects, d)
		}
	}
	defer p.StopTracking()
	free := p.ReadFreeList()
	all, err := p.Buckets(ctx)
	if err != nil {
		return c, err
	}
	c.buckets = maps.Clone(all)
	h := newRecordChecker(p, compacted, o)
	defer h.tracker.Close()
	for _, b := range append(schema.AllBuckets, schema.Test) {
		tree, ok := all[string(b.Name())]
		delete(all, string(b.Name()))
		if !ok {
			if b.ID() == schema.Key.ID() {
				p.OnDefect(bolt.NewDefect(-1, "the db has no \"key\" bucket, so it was not written by etcd"))
			}
			continue
		}
		visit := func(bolt.Location, []byte, []byte) error { return nil }
		switch b.ID() {
		case schema.Key.ID():
			visit = watching(p, h.with(o.also))
		case schema.Lease.ID():
			visit = h.addLease
		}
		if err := p.Each(ctx, tree, visit); err != nil {
			return c, err
		}
	}
	for name := range all {
		p.OnDefect(bolt.NewDefect(-1, "unknown bucket %q in the db", name))
	}
	free.Verify(p, len(c.defects) == len(p.MetaDefects))
	c.free = free.Defects
	used := p.StopTracking() // finish may read pages again, to name the key in a defect
	c.inUse, c.freePages = used*int64(p.Meta.PageSize), int64(p.Meta.End)-used
	if err := h.finish(ctx, c.buckets[string(schema.Key.Name())], o); err != nil {
		return c, err
	}
	c.keys, c.records, c.content, c.checker = h.live, h.records, h.defects, h
	return c, nil
}

// validateRecord checks that etcd could have written kv at revision r
// (server/storage/mvcc/kvstore_txn.go, put and delete).
func validateRecord(kv record, r revision) error {
	switch {
	case len(kv.key) == 0:
		return i18n.Errorf("the record has no key")
	case kv.unknown:
		return i18n.Errorf("the record has unknown fields")
	case r.tombstone && (kv.mod != 0 || kv.create != 0 || kv.version != 0):
		return i18n.Errorf("the tombstone of %q has a revision or version set", bytes.ToValidUTF8(kv.key, nil))
	case r.tombstone:
		return nil
	case kv.mod != r.main || kv.create < 1 || kv.create > kv.mod || kv.version < 1:
		return i18n.Errorf("the record of %q is inconsistent with its revision (create %d, mod %d, version %d)",
			bytes.ToValidUTF8(kv.key, nil), kv.create, kv.mod, kv.version)
	}
	return nil
}
