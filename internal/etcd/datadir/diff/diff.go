// Package diff compares the live keys of two etcd dbs at rest, object by
// object, as Kubernetes' API server lays them out.
package diff

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// Compare calls visit for every key that is not the same in a and b, in
// ascending byte order of the keys, and sums up. The path of a side is that of a
// snapshot file or of a stopped member's db; revision 0 is the newest. An error of visit
// ends the comparison and is returned as it is; damage ends it with an error.
func Compare(ctx context.Context, a, b objectdiff.Side, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	for _, side := range []*objectdiff.Side{&a, &b} {
		db, err := datadir.Head(ctx, side.Path)
		if err != nil {
			return objectdiff.Summary{A: a, B: b}, err
		}
		if side.Revision == 0 {
			side.Revision = db.Revision
		}
	}
	s, err := objectdiff.Compare(ctx, stream(a), stream(b), visit)
	s.A, s.B = a, b
	return s, err
}

func stream(side objectdiff.Side) objectdiff.Stream {
	return func(ctx context.Context, visit func(objectdiff.Object) error) error {
		return datadir.Each(ctx, side.Path, side.Revision, func(kv *mvccpb.KeyValue) error {
			return visit(objectdiff.Object{
				Key: kv.Key, Value: kv.Value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version, Lease: kv.Lease,
			})
		})
	}
}
