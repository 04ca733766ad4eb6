package datadir

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// ReadMetadata returns the revisions, members and other metadata of a stopped member's db or a
// snapshot file. It reads only a few dozen pages, verifies nothing else and does not set InUse. It
// returns ErrInUse if etcd has the db open.
func ReadMetadata(ctx context.Context, dbPath string) (cluster.DB, error) {
	p, err := bolt.Open(dbPath)
	if err != nil {
		return cluster.DB{}, i18n.Errorf("read %s: %w", dbPath, err)
	}
	defer p.Close()
	if p.InUse {
		return cluster.DB{}, i18n.Errorf("read %s: %w", dbPath, ErrInUse)
	}
	db, err := dbFacts(ctx, p)
	if err != nil {
		return db, i18n.Errorf("read %s: %w", dbPath, err)
	}
	return db, nil
}

// Each calls fn, in ascending byte order, for every live key in a stopped member's db or a snapshot
// file, at atRevision or, if that is 0, at the latest revision. kv is valid only during the call.
// The empty key left by etcdutl's revision bump is skipped.
//
// An error from fn stops the iteration and is returned unchanged. Each also fails if the revision is
// compacted or in the future, or if damage prevents reading. Memory use is bounded: large key sets
// are spilled to the system's temporary directory.
func Each(ctx context.Context, dbPath string, atRevision int64, fn func(kv *mvccpb.KeyValue) error) error {
	p, db, err := openStopped(ctx, dbPath)
	if err != nil {
		return i18n.Errorf("read %s: %w", dbPath, err)
	}
	defer p.Close()
	if atRevision == 0 {
		atRevision = db.Revision
	}
	if atRevision < db.CompactRevision || atRevision > db.Revision {
		return i18n.Errorf("read %s: the db has revisions %d to %d, but not %d", dbPath, db.CompactRevision, db.Revision, atRevision)
	}
	live, err := buildLiveIndex(ctx, p, atRevision, false, "")
	if err != nil {
		return i18n.Errorf("read %s: %w", dbPath, err)
	}
	var kv mvccpb.KeyValue
	var stopped error
	err = live.eachByKey(ctx, func(value []byte) error {
		kv.Reset()
		if err := proto.Unmarshal(value, &kv); err != nil {
			return err
		}
		stopped = fn(&kv)
		return stopped
	})
	if err != nil && stopped == nil && ctx.Err() == nil {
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
