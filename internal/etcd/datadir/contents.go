package datadir

import (
	"context"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// Each calls fn, in ascending byte order, for every live key in a stopped member's db or a snapshot
// file, at atRevision or, if that is 0, at the latest revision. kv is valid only during the call.
// The empty key left by etcdutl's revision bump is skipped.
//
// An error from fn stops the iteration and is returned unchanged. Each also fails if the revision is
// compacted or in the future, or if damage prevents reading. Memory use is bounded: large key sets
// are spilled to the system's temporary directory.
func Each(ctx context.Context, dbPath string, atRevision int64, fn func(kv *mvccpb.KeyValue) error) error {
	dbFile, db, err := openAt(ctx, dbPath, atRevision)
	if err != nil {
		return i18n.Errorf("read %s: %w", dbPath, err)
	}
	defer dbFile.Close()
	live, err := buildLiveIndex(ctx, dbFile, db.Revision, false, "")
	if err != nil {
		return i18n.Errorf("read %s: %w", dbPath, err)
	}
	var kv mvccpb.KeyValue
	var visitErr error
	err = live.eachByKey(ctx, func(value []byte) error {
		if err := proto.Unmarshal(value, &kv); err != nil {
			return err
		}
		visitErr = fn(&kv)
		return visitErr
	})
	if err != nil && visitErr == nil && ctx.Err() == nil {
		return i18n.Errorf("read %s: %w", dbPath, err)
	}
	return err
}

// EachLive is like [Each] at the latest revision, but visits the keys in revision order. That takes
// only two sequential reads of the file, so prefer it when the order does not matter. key and value
// are valid only during the call.
func EachLive(ctx context.Context, dbPath string, fn func(key, value []byte) error) error {
	o := ObjectsOf(dbPath)
	defer o.Close()
	return o.Each(ctx, fn)
}

// ContentOf returns the fingerprint of all live keys in a stopped member's db or a snapshot file,
// at atRevision or, if that is 0, at the latest revision. It fails if the revision is compacted or
// in the future, or if damage prevents reading.
func ContentOf(ctx context.Context, dbPath string, atRevision int64) (cluster.Content, error) {
	dbFile, db, err := openAt(ctx, dbPath, atRevision)
	if err != nil {
		return cluster.Content{}, i18n.Errorf("read content of %s: %w", dbPath, err)
	}
	defer dbFile.Close()
	var c cluster.Content
	live, err := buildLiveIndex(ctx, dbFile, db.Revision, false, "")
	if err == nil {
		c, err = live.content(ctx, db.Revision, nil)
	}
	if err != nil {
		return cluster.Content{}, i18n.Errorf("read content of %s: %w", dbPath, err)
	}
	return c, nil
}

// content returns the fingerprint of the live records. each, if not nil, sees every key and its value.
func (s *liveIndex) content(ctx context.Context, revision int64, each func(key, value []byte)) (cluster.Content, error) {
	h := cluster.NewContentHasher()
	err := s.eachByKey(ctx, func(value []byte) error {
		rec, err := parseRecord(value)
		if err != nil {
			return err
		}
		if each != nil {
			each(rec.key, rec.value)
		}
		return h.Add(rec.key, rec.value, rec.create, rec.mod, rec.version)
	})
	if err != nil {
		return cluster.Content{}, err
	}
	return h.Sum(revision), nil
}

// SampleKeys calls visit with the key of each record, oldest first, until it returns false. That includes
// deleted keys and repeats, but reads only as much of the db as it visits. It stops at any damage.
func SampleKeys(ctx context.Context, dbPath string, visit func(key []byte) bool) {
	dbFile, err := openStopped(dbPath)
	if err != nil {
		return
	}
	defer dbFile.Close()
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return
	}
	_ = eachInBucket(ctx, dbFile, buckets, schema.Key.Name(), func(_ bolt.Location, _, value []byte) error {
		r, err := parseRecord(value)
		if err == nil && !visit(r.key) {
			return io.EOF
		}
		return err
	})
}
