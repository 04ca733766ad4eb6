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
	bytesInUse  int64 // bytes in reachable pages
	liveKeys    int64 // live keys at the latest revision
	records     int64
	freePages   int64 // unreachable pages, which in an intact db are the free ones
	pageDefects []*bolt.Defect
	// freeListDefects holds the defects of the freelist. The data is intact despite them, but etcd would
	// corrupt it by writing to this file.
	freeListDefects []*bolt.Defect
	// recordDefects are in the contents of records, as opposed to the page structure.
	recordDefects []*bolt.Defect
	checker       *recordChecker
	buckets       map[string]bolt.Bucket
}

func (c checkResult) dataDefects() []*bolt.Defect {
	return append(slices.Clone(c.pageDefects), c.recordDefects...)
}

// checkOptions selects what a check does in addition to verifying the db.
type checkOptions struct {
	// noMemberDir means that the directory contains snap and wal directly, without "member".
	noMemberDir bool
	// validateValue, if not nil, validates each key and value.
	validateValue func(key, value []byte) error
	// onRecord, if not nil, is called for every record in the key bucket. keepObjects makes
	// examineWithObjects keep track of the live records.
	onRecord    bolt.Visitor
	keepObjects bool
	// forecast, if not nil, also sees every record, and then counts the revisions that the WAL adds.
	forecast *forecast
	// trackedLeases lists the leases whose keys are collected. keepKeyIndex keeps the state of every key after
	// the check; otherwise it may be discarded.
	trackedLeases map[int64]bool
	keepKeyIndex  bool
	// spillDir is the directory for spill files. maxSlots limits the in-memory size of the key
	// table; 0 means the default.
	spillDir string
	maxSlots int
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
func check(ctx context.Context, dbFile *bolt.File, compacted int64, opts checkOptions) (checkResult, error) {
	result := checkResult{pageDefects: append([]*bolt.Defect(nil), dbFile.MetaDefects...)}
	dbFile.TrackPages()
	dbFile.OnDefect = func(d *bolt.Defect) {
		if len(result.pageDefects) < bolt.MaxDefects {
			result.pageDefects = append(result.pageDefects, d)
		}
	}
	defer dbFile.StopTracking()
	freeList := dbFile.ReadFreeList()
	unvisited, err := dbFile.Buckets(ctx)
	if err != nil {
		return result, err
	}
	result.buckets = maps.Clone(unvisited)
	checker := newRecordChecker(dbFile, compacted, opts)
	defer checker.tracker.Close()
	for _, b := range append(schema.AllBuckets, schema.Test) {
		tree, ok := unvisited[string(b.Name())]
		delete(unvisited, string(b.Name())) // only unknown buckets remain
		if !ok {
			if b.ID() == schema.Key.ID() {
				dbFile.OnDefect(bolt.NewDefect(-1, "the db has no \"key\" bucket, so it was not written by etcd"))
			}
			continue
		}
		visit := func(bolt.Location, []byte, []byte) error { return nil }
		switch b.ID() {
		case schema.Key.ID():
			visit = stopOnCommit(dbFile, checker.visitor(opts.onRecord))
		case schema.Lease.ID():
			visit = checker.addLease
		}
		if err := dbFile.Each(ctx, tree, visit); err != nil {
			return result, err
		}
	}
	for name := range unvisited {
		dbFile.OnDefect(bolt.NewDefect(-1, "unknown bucket %q in the db", name))
	}
	walkFoundNoDefect := len(result.pageDefects) == len(dbFile.MetaDefects)
	freeList.Verify(dbFile, walkFoundNoDefect)
	result.freeListDefects = freeList.Defects
	used := dbFile.StopTracking() // finish may read pages again, to name the key in a defect
	result.bytesInUse, result.freePages = used*int64(dbFile.Meta.PageSize), int64(dbFile.Meta.End)-used
	if err := checker.finish(ctx, result.buckets[string(schema.Key.Name())], opts); err != nil {
		return result, err
	}
	result.liveKeys, result.records, result.recordDefects, result.checker = checker.liveKeys, checker.records, checker.defects, checker
	return result, nil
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
