package objects

import (
	"context"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// Diff calls visit for every object that differs between two sources, in key order, and returns a summary.
func Diff(ctx context.Context, left, right *Source, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	served := left.Served() || right.Served()
	// What one side could not read must not appear as created or deleted.
	inBoth := func(s *Source) objectdiff.Stream {
		return func(ctx context.Context, visit func(objectdiff.Entry) error) error {
			return Stream(s, "", served)(ctx, func(e objectdiff.Entry) error {
				if key := string(e.Key); left.Lacks(key) || right.Lacks(key) {
					return nil
				}
				return visit(e)
			})
		}
	}
	sum, err := objectdiff.Compare(ctx, inBoth(left), inBoth(right), visit)
	sum.A.Revision, sum.B.Revision = left.Info().Revision, right.Info().Revision
	return sum, err
}

// Stream returns the objects of a source for comparison. If served is set, they are converted to
// the JSON that an API server returns, which is the form that a Velero backup has.
func Stream(s *Source, prefix string, served bool) objectdiff.Stream {
	return func(ctx context.Context, visit func(objectdiff.Entry) error) error {
		return s.Each(ctx, prefix, func(o Object) error {
			value := o.Stored
			if served {
				o.Checksum = 0 // a tarball does not contain the bytes that etcd stores
			}
			if served && o.Unreadable == nil {
				var err error
				if value, err = asServed(o); err != nil {
					return err
				}
			}
			return visit(objectdiff.Entry{Key: []byte(o.Key), Value: value, CreateRevision: o.Created, ModRevision: o.Modified, Unreadable: o.Unreadable, Checksum: o.Checksum})
		})
	}
}

// asServed returns an object as JSON, without the resourceVersion that comes from etcd.
func asServed(o Object) ([]byte, error) {
	m, err := o.Map()
	if err != nil {
		return nil, err
	}
	if meta, ok := m["metadata"].(map[string]any); ok {
		delete(meta, "resourceVersion")
	}
	return json.Marshal(m)
}
