package etcd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// StreamSnapshot writes the member's snapshot to out. It checks that there is a checksum trailer, which
// the receiver must verify. If it fails after the last byte, the written data is not a valid snapshot.
// It returns the size, and the storage version if the server reported one. It works without a quorum,
// and sends this member's local state.
func (c *Client) StreamSnapshot(ctx context.Context, out io.Writer) (size int64, version string, err error) {
	version, err = c.copySnapshot(ctx, out, func(done, _ int64) { size = done })
	if err != nil {
		return size, version, wrapError(i18n.Textf("stream snapshot"), err)
	}
	if size <= sha256.Size || size%512 != sha256.Size {
		return size, version, i18n.Errorf("stream snapshot: the member sent an incomplete snapshot (learners do not send a checksum): %d {byte|bytes}: %w", size, ErrNoTrailer)
	}
	return size, version, nil
}

// The number of keys in each Range request. eachPageSize is small because a single Secret can be a
// megabyte. contentPageSize is a few megabytes of average Kubernetes objects. A section has no values.
const eachPageSize, contentPageSize, sectionSize = 64, 500, 1024

// Content returns the fingerprint of all live keys at rev, or at the latest revision if rev is 0.
// It reads the member's local data and needs no quorum. It returns ErrCompacted if rev has been
// compacted. The empty key left by a revision bump sorts before any key that the API can request,
// so it is not included.
func (c *Client) Content(ctx context.Context, rev int64) (cluster.Content, error) {
	const first, unbounded = "\x00", "\x00"
	hasher := cluster.NewContentHasher()
	rev, err := c.eachInRange(ctx, i18n.Textf("read content"), first, unbounded, rev, contentPageSize, func(kv *mvccpb.KeyValue) error {
		return hasher.Add(kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version)
	})
	if err != nil {
		return cluster.Content{}, err
	}
	return hasher.Sum(rev), nil
}

// Each calls fn for every live key with the prefix. It reads the member's local data and needs no
// quorum. An error from fn stops the iteration and is returned unchanged.
func (c *Client) Each(ctx context.Context, prefix string, fn func(key, value []byte) error) error {
	_, err := c.EachAt(ctx, prefix, 0, func(kv *mvccpb.KeyValue) error { return fn(kv.Key, kv.Value) })
	return err
}

// EachAt is like Each, but reads at rev, or at the latest revision if rev is 0, and passes the whole
// KeyValue. It returns the revision that it read, or ErrCompacted.
func (c *Client) EachAt(ctx context.Context, prefix string, rev int64, fn func(kv *mvccpb.KeyValue) error) (int64, error) {
	what, end := i18n.Textf("read keys under %s", prefix), clientv3.GetPrefixRangeEnd(prefix)
	// etcd counts all keys of a range for every page, so small pages must come from short ranges.
	for from := prefix; ; {
		section, err := c.page(ctx, what, from, end, rev, sectionSize, clientv3.WithKeysOnly())
		if err != nil {
			return rev, err
		}
		rev = cmp.Or(rev, section.Header.Revision)
		if !section.More || len(section.Kvs) == 0 {
			return c.eachInRange(ctx, what, from, end, rev, eachPageSize, fn)
		}
		if _, err := c.eachInRange(ctx, what, from, keyAfter(section), rev, eachPageSize, fn); err != nil {
			return rev, err
		}
		from = keyAfter(section)
	}
}

// eachInRange is like EachAt for the keys in [from, end). what names the operation in errors.
func (c *Client) eachInRange(ctx context.Context, what i18n.Text, from, end string, rev, pageSize int64, fn func(kv *mvccpb.KeyValue) error) (int64, error) {
	for {
		r, err := c.page(ctx, what, from, end, rev, pageSize)
		if err != nil {
			return rev, err
		}
		rev = cmp.Or(rev, r.Header.Revision) // read all pages at the same revision
		for _, kv := range r.Kvs {
			if err := fn(kv); err != nil {
				return rev, err
			}
		}
		if !r.More || len(r.Kvs) == 0 {
			return rev, nil
		}
		from = keyAfter(r)
	}
}

// page returns the first keys in [from, end) from the member's local data.
func (c *Client) page(ctx context.Context, what i18n.Text, from, end string, rev, size int64, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	r, err := c.etcd.Get(ctx, from, append(opts, clientv3.WithRange(end), clientv3.WithLimit(size), clientv3.WithRev(rev), clientv3.WithSerializable())...)
	if isEtcdError(err, rpctypes.ErrGRPCCompacted) {
		return nil, i18n.Errorf("%s at revision %d: %w", what, rev, ErrCompacted)
	}
	if err != nil {
		return nil, wrapError(what, err)
	}
	return r, nil
}

// keyAfter returns the smallest possible key after a page that is not empty.
func keyAfter(page *clientv3.GetResponse) string {
	return string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
}

// Get returns the value of key in the member's local data, and whether the key exists.
func (c *Client) Get(ctx context.Context, key string) ([]byte, bool, error) {
	return c.get(ctx, key, clientv3.WithSerializable())
}

// Read makes a linearizable read of one key through this member.
func (c *Client) Read(ctx context.Context, key string) (value string, found bool, err error) {
	b, found, err := c.get(ctx, key)
	return string(b), found, err
}

func (c *Client) get(ctx context.Context, key string, opts ...clientv3.OpOption) ([]byte, bool, error) {
	r, err := c.etcd.Get(ctx, key, opts...)
	if err != nil {
		return nil, false, wrapError(i18n.Textf("read key %s", key), err)
	}
	if len(r.Kvs) == 0 {
		return nil, false, nil
	}
	return r.Kvs[0].Value, true, nil
}

// HasKeyModifiedIn reports whether a key was last modified at a revision from first to last. It may list all keys.
func (c *Client) HasKeyModifiedIn(ctx context.Context, first, last int64) (bool, error) {
	for from := "\x00"; ; {
		section, err := c.page(ctx, i18n.Textf("list keys"), from, "\x00", 0, sectionSize, clientv3.WithKeysOnly())
		if err != nil {
			return false, err
		}
		for _, kv := range section.Kvs {
			if first <= kv.ModRevision && kv.ModRevision <= last {
				return true, nil
			}
		}
		if !section.More || len(section.Kvs) == 0 {
			return false, nil
		}
		from = keyAfter(section)
	}
}
