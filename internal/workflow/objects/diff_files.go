package objects

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// DiffFiles calls visit for every key that differs between a and b, in ascending byte order, and
// returns a summary. Each side's path is a snapshot file or a stopped member's db, and revision 0
// means the latest. An error from visit stops the comparison and is returned unchanged. Damage is
// also an error.
func DiffFiles(ctx context.Context, a, b objectdiff.Side, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	for _, side := range []*objectdiff.Side{&a, &b} {
		db, err := datadir.ReadMetadata(ctx, side.Path)
		if err != nil {
			return objectdiff.Summary{A: a, B: b}, err
		}
		if side.Revision == 0 {
			side.Revision = db.Revision
		}
	}
	s, err := objectdiff.Compare(ctx, dbStream(a), dbStream(b), visit)
	s.A, s.B = a, b
	return s, err
}

func dbStream(side objectdiff.Side) objectdiff.Stream {
	return func(ctx context.Context, visit func(objectdiff.Entry) error) error {
		prefix := PrefixOf(ctx, side.Path)
		return datadir.Each(ctx, side.Path, side.Revision, func(kv *mvccpb.KeyValue) error {
			return visit(objectdiff.Entry{
				Key: kv.Key, Prefix: prefix, Value: kv.Value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version, Lease: kv.Lease,
			})
		})
	}
}
