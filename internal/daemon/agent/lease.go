package agent

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
)

const (
	leaseKey = "/salvor/agent" // in etcd, outside the Kubernetes prefix
	leaseTTL = 30 * time.Second
)

func isLocal(h cluster.Host) bool { return h.Via != cluster.ViaSSH }

// localConfig returns the configuration with the etcd client certificates of the local host.
func localConfig(cfg cluster.Config) cluster.Config {
	if i := slices.IndexFunc(cfg.Hosts, isLocal); i >= 0 {
		return cfg.ForHost(cfg.Hosts[i].Name)
	}
	return cfg
}

// lease is an etcd lease together with the connection that keeps it alive.
type lease struct {
	*etcd.Lease
	c *etcd.Client
}

// Fence checks that the lease is still held. It reports a lost lease as ErrLost.
func (t lease) Fence(ctx context.Context) (time.Time, error) {
	until, err := t.Lease.Fence(ctx)
	if errors.Is(err, etcd.ErrLost) {
		err = i18n.Errorf("%w: %w", ErrLost, err)
	}
	return until, err
}

func (t lease) End(ctx context.Context) error { return errors.Join(t.Lease.Release(ctx), t.c.Close()) }

// acquireLease acquires the lease on key through the first member that responds. A managed cluster has
// no members and only one agent, so the result is neither a lease nor an error.
func acquireLease(ctx context.Context, cfg cluster.Config, key, owner string, ttl time.Duration) (Lease, error) {
	var failed []error
	for _, m := range cfg.Members {
		c, err := etcd.DialMember(ctx, m, cfg.Client)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		limit, cancel := context.WithTimeout(ctx, 5*time.Second)
		t, err := c.AcquireLease(limit, key, owner, ttl)
		cancel()
		if err == nil {
			return lease{t, c}, nil
		}
		_ = c.Close() // nothing is pending
		if errors.Is(err, etcd.ErrTaken) {
			return nil, i18n.Errorf("%w: %w", ErrTaken, err)
		}
		failed = append(failed, err)
	}
	return nil, errors.Join(failed...)
}
