package datadir

import (
	"context"
	"errors"
	"io"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/kube"
)

// hasKubernetesObjects reports whether an API server has written to a db, under any --etcd-prefix. It
// looks only at the keys, because the values may be encrypted.
func hasKubernetesObjects(ctx context.Context, index *liveIndex) bool {
	err := index.file.Each(ctx, index.buckets[string(schema.Key.Name())], func(_ bolt.Location, _, value []byte) error {
		r, err := parseRecord(value)
		if err == nil && kube.IsObjectKey(r.key) {
			return io.EOF
		}
		return err
	})
	return errors.Is(err, io.EOF) // the index has found any damage
}
