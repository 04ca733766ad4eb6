package agent

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

func isLocal(h cluster.Host) bool { return h.Via != cluster.ViaSSH }

// localConfig returns the configuration with the etcd client certificates of the local host.
func localConfig(cfg cluster.Config) cluster.Config {
	if i := slices.IndexFunc(cfg.Hosts, isLocal); i >= 0 {
		return cfg.ForHost(cfg.Hosts[i].Name)
	}
	return cfg
}

// lease reports the errors of an etcd lease as those of this package.
type lease struct{ *backups.Lease }

// Fence checks that the lease is still held. It reports a lost lease as ErrLost.
func (t lease) Fence(ctx context.Context) (time.Time, error) {
	until, err := t.Lease.Fence(ctx)
	if errors.Is(err, etcd.ErrLost) {
		err = i18n.Errorf("%w: %w", ErrLost, err)
	}
	return until, err
}

// acquireLease is like backups.AcquireLease, but returns ErrTaken if another agent holds the lease.
func acquireLease(ctx context.Context, cfg cluster.Config, key, owner string, ttl time.Duration) (Lease, error) {
	l, err := backups.AcquireLease(ctx, cfg, key, owner, ttl)
	if errors.Is(err, etcd.ErrTaken) {
		err = i18n.Errorf("%w: %w", ErrTaken, err)
	}
	if l == nil {
		return nil, err
	}
	return lease{l}, nil
}
