package etcd

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ErrTaken means that another owner holds the lease.
var ErrTaken = i18n.Errorf("the lease is held by another owner")

// ErrLost means that a lease has expired or another owner holds it now.
var ErrLost = i18n.Errorf("the lease was lost")

// Lease is an exclusive lock on a key, backed by an etcd lease. It expires if its holder dies or
// stalls. The holder must call Fence immediately before any action that must not happen twice.
type Lease struct {
	client         *Client
	key            string
	owner          string
	lease          clientv3.LeaseID
	createRevision int64 // create revision of the key: the fencing token
	ttl            time.Duration

	stop context.CancelFunc
	done chan struct{}
}

// AcquireLease acquires the lease on key, or returns ErrTaken with the name of its holder. The
// lease is renewed until Release is called, and expires if this process stalls for ttl. It writes
// one key to etcd and needs a quorum.
func (c *Client) AcquireLease(ctx context.Context, key, owner string, ttl time.Duration) (*Lease, error) {
	granted, err := c.etcd.Grant(ctx, int64(ttl/time.Second))
	if err != nil {
		return nil, wrapError(i18n.Textf("acquire the lease"), err)
	}
	r, err := c.etcd.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, owner, clientv3.WithLease(granted.ID))).Else(clientv3.OpGet(key)).Commit()
	if err != nil || !r.Succeeded {
		revokeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_, revokeErr := c.etcd.Revoke(revokeCtx, granted.ID)
		if err != nil {
			return nil, errors.Join(wrapError(i18n.Textf("acquire the lease"), err), wrapError(i18n.Textf("revoke the unused lease"), revokeErr))
		}
		holder := i18n.Textf("it has since been released")
		if kvs := r.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
			holder = i18n.Verbatim(string(kvs[0].Value))
		}
		return nil, i18n.Errorf("%w: %s", ErrTaken, holder)
	}
	t := &Lease{client: c, key: key, owner: owner, lease: granted.ID, createRevision: r.Header.Revision, ttl: ttl, done: make(chan struct{})}
	renewCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	t.stop = stop
	go t.keepAlive(renewCtx)
	return t, nil
}

func (t *Lease) keepAlive(ctx context.Context) {
	defer close(t.done)
	tick := time.NewTicker(t.ttl / 4)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		once, cancel := context.WithTimeout(ctx, t.ttl/4)
		_, _ = t.client.etcd.KeepAliveOnce(once, t.lease) // Fence detects a lost lease
		cancel()
	}
}

// Fence renews the lease and confirms that it is still held. It returns the time until which it is
// safe to rely on that, or ErrLost.
func (t *Lease) Fence(ctx context.Context) (time.Time, error) {
	begin := time.Now()
	if _, err := t.client.etcd.KeepAliveOnce(ctx, t.lease); err != nil {
		return time.Time{}, i18n.Errorf("%w: %w", ErrLost, wrapError(i18n.Textf("renew the lease"), err))
	}
	r, err := t.client.etcd.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(t.key), "=", t.createRevision)).Commit()
	if err != nil {
		return time.Time{}, i18n.Errorf("%w: %w", ErrLost, wrapError(i18n.Textf("check the lease"), err))
	}
	if !r.Succeeded {
		return time.Time{}, ErrLost
	}
	return begin.Add(t.ttl / 2), nil
}

// Release gives up the lease, so that the next owner does not have to wait for it to expire.
func (t *Lease) Release(ctx context.Context) error {
	t.stop()
	<-t.done
	_, err := t.client.etcd.Revoke(ctx, t.lease)
	return wrapError(i18n.Textf("release the lease"), err)
}

// Put writes one of Salvor's own small keys. It needs a quorum.
func (c *Client) Put(ctx context.Context, key, value string) error {
	_, err := c.etcd.Put(ctx, key, value)
	return wrapError(i18n.Textf("write key %s", key), err)
}

// ReadAll returns all keys with the prefix in one request, so it is meant for Salvor's own few
// keys. It needs a quorum.
func (c *Client) ReadAll(ctx context.Context, prefix string) (map[string]string, error) {
	r, err := c.etcd.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, wrapError(i18n.Textf("read keys under %s", prefix), err)
	}
	all := map[string]string{}
	for _, kv := range r.Kvs {
		all[string(kv.Key)] = string(kv.Value)
	}
	return all, nil
}
