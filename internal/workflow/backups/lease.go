package backups

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
)

const (
	// LeaseKey is held by whoever takes and test-restores a backup. It is outside the Kubernetes prefix.
	LeaseKey = "/salvor/agent"
	// LeaseTTL is how long a stalled holder keeps a lease.
	LeaseTTL = 30 * time.Second
)

// Lease is an etcd lease together with the connection that keeps it alive.
type Lease struct {
	*etcd.Lease
	c *etcd.Client
}

// End releases the lease and closes its connection.
func (l *Lease) End(ctx context.Context) error { return errors.Join(l.Release(ctx), l.c.Close()) }

// AcquireLease acquires the lease on key through the first member that responds, or returns etcd.ErrTaken.
// A managed cluster has no members and only one agent, so the result is neither a lease nor an error.
func AcquireLease(ctx context.Context, cfg cluster.Config, key, owner string, ttl time.Duration) (*Lease, error) {
	var failed []error
	for _, m := range cfg.Members {
		c, err := etcd.DialMember(ctx, m, cfg.Client)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		limit, cancel := context.WithTimeout(ctx, 5*time.Second)
		l, err := c.AcquireLease(limit, key, owner, ttl)
		cancel()
		if err == nil {
			return &Lease{l, c}, nil
		}
		_ = c.Close() // nothing is pending
		if errors.Is(err, etcd.ErrTaken) {
			return nil, err
		}
		failed = append(failed, err)
	}
	return nil, errors.Join(failed...)
}
