package etcd

import (
	"context"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// contentPageSize is the number of keys in each Range request, a few megabytes of Kubernetes objects.
const contentPageSize = 500

// Content returns the fingerprint of all live keys at rev, or at the latest revision if rev is 0.
// It reads the member's local data and needs no quorum. It returns ErrCompacted if rev has been
// compacted. The empty key left by a revision bump sorts before any key that the API can request,
// so it is not included.
func (c *Client) Content(ctx context.Context, rev int64) (cluster.Content, error) {
	hasher := cluster.NewContentHasher()
	from := "\x00"
	for {
		r, err := c.c.Get(ctx, from, clientv3.WithFromKey(), clientv3.WithLimit(contentPageSize),
			clientv3.WithRev(rev), clientv3.WithSerializable())
		if isEtcdError(err, rpctypes.ErrGRPCCompacted) {
			return cluster.Content{}, i18n.Errorf("read content at revision %d: %w", rev, ErrCompacted)
		}
		if err != nil {
			return cluster.Content{}, wrapError(i18n.Textf("read content at revision %d", rev), err)
		}
		if rev == 0 {
			rev = r.Header.Revision
		}
		for _, kv := range r.Kvs {
			if err := hasher.Add(kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version); err != nil {
				return cluster.Content{}, err
			}
		}
		if !r.More || len(r.Kvs) == 0 {
			return hasher.Sum(rev), nil
		}
		from = string(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
	}
}
