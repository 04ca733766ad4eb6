package datadir

import (
	"context"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// recordsAbove calls visit for each record after the given revision, in revision order. It reads
// only the pages that lead to those records. kv is valid only during the call.
func recordsAbove(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, after int64, visit func(at bolt.Location, r revision, kv *mvccpb.KeyValue) error) error {
	keys, ok := buckets[string(schema.Key.Name())]
	if !ok {
		return i18n.Errorf("the db has no \"key\" bucket")
	}
	var kv mvccpb.KeyValue
	return dbFile.EachFrom(ctx, keys, revision{main: after + 1}.bytes(), stopOnCommit(dbFile, func(at bolt.Location, key, value []byte) error {
		r, err := parseRevision(key)
		if err != nil {
			return bolt.NewDefect(dbFile.Offset(at), "%v", err)
		}
		if r.main <= after {
			return nil
		}
		if err := proto.Unmarshal(value, &kv); err != nil {
			return bolt.NewDefect(dbFile.Offset(at), "revision %d cannot be decoded: %v", r.main, err)
		}
		return visit(at, r, &kv)
	}))
}

// ChangesSince counts the changes after a revision in a stopped member's db or a snapshot file.
// Revisions is the difference to the db's latest revision.
//
// Changed is exact. Deleted is a lower bound if the db was compacted after the revision, because
// compaction removes tombstones. A key that was both created and deleted since counts as neither.
// WAL entries that the db has not applied are not counted. Only the pages that lead to the later
// records are read, so damage elsewhere does not matter.
func ChangesSince(ctx context.Context, dbPath string, since int64, opts ChangeListOptions) (cluster.Changes, error) {
	dbFile, db, err := openWithFacts(ctx, dbPath)
	if err != nil {
		return cluster.Changes{}, i18n.Errorf("count changes in %s: %w", dbPath, err)
	}
	defer dbFile.Close()
	dbFile.Unlock() // do not block an etcd that starts in the meantime
	dbFile.ReadAhead = true
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return cluster.Changes{}, i18n.Errorf("count changes in %s: %w", dbPath, err)
	}
	changes := map[string]keyChange{}
	err = recordsAbove(ctx, dbFile, buckets, since, func(at bolt.Location, r revision, kv *mvccpb.KeyValue) error {
		if len(kv.Key) > 0 { // a revision bump leaves a record without a key
			f, seenBefore := changes[string(kv.Key)]
			f.existsNow, f.latest = !r.tombstone, at
			if !seenBefore {
				f.existedBefore = r.tombstone || kv.CreateRevision <= since
			}
			changes[string(kv.Key)] = f
		}
		return nil
	})
	if !dbFile.Unchanged() && ctx.Err() == nil {
		err = ErrConcurrentWrite
	}
	if err != nil {
		return cluster.Changes{}, i18n.Errorf("count changes in %s: %w", dbPath, err)
	}
	c := cluster.Changes{Since: since, Revisions: max(0, db.Revision-since)}
	maps.DeleteFunc(changes, func(_ string, f keyChange) bool { return f.change() == "" })
	for _, f := range changes {
		if f.existsNow {
			c.Changed++
		} else {
			c.Deleted++
		}
	}
	for _, key := range opts.choose(slices.Sorted(maps.Keys(changes))) {
		f := changes[key]
		o := cluster.ChangedObject{Key: cluster.PrintableKey(key), Change: f.change()}
		if value, ok := valueAt(dbFile, buckets, f.latest, key); ok && f.existsNow && opts.Describe != nil {
			opts.Describe(&o, value)
		}
		c.Objects = append(c.Objects, o)
	}
	return c, nil
}

// ChangeListOptions controls which changed objects ChangesSince lists, and with what details. The
// zero value lists the first objects in key order, without details.
type ChangeListOptions struct {
	// Routine reports whether a key has low priority. Such keys are listed only if there is space left.
	Routine func(key string) bool
	// Describe adds details from an object's latest value. It is not called for deleted objects.
	Describe func(o *cluster.ChangedObject, value []byte)
}

// choose returns up to cluster.MaxChangedObjects of the sorted keys, preferring non-routine ones.
func (n ChangeListOptions) choose(keys []string) []string {
	if len(keys) <= cluster.MaxChangedObjects {
		return keys
	}
	if n.Routine != nil {
		var routine []string
		keys = slices.DeleteFunc(keys, func(k string) bool {
			if n.Routine(k) {
				routine = append(routine, k)
				return true
			}
			return false
		})
		keys = append(keys, routine...)
	}
	keys = keys[:cluster.MaxChangedObjects]
	slices.Sort(keys)
	return keys
}

// valueAt reads the value of key's record again. It returns false if the record is no longer there.
func valueAt(dbFile *bolt.File, buckets map[string]bolt.Bucket, at bolt.Location, key string) ([]byte, bool) {
	_, record, err := dbFile.At(buckets[string(schema.Key.Name())], at)
	if err != nil {
		return nil, false
	}
	var kv mvccpb.KeyValue
	err = proto.Unmarshal(record, &kv)
	return kv.Value, err == nil && string(kv.Key) == key
}

// keyChange records whether a key existed at the starting revision, whether it exists now, and
// where its latest record is.
type keyChange struct {
	existedBefore, existsNow bool
	latest                   bolt.Location
}

// change returns what happened to the key, or "" if it was created and deleted again.
func (f keyChange) change() string {
	switch {
	case f.existedBefore && f.existsNow:
		return "changed"
	case f.existsNow:
		return "created"
	case f.existedBefore:
		return "deleted"
	}
	return ""
}
