package workflow

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// listedVault is the listing of the vault that one observation uses for all its queries.
// The vault stays open, so that the end of the log can be read.
type listedVault struct {
	backup.Listing
	cfg   cluster.Config
	vault *backup.Vault
	// err is set if nothing is known of the vault, which is not the same as an empty one.
	err error
	// timedOut is true if a target did not respond within limit.
	timedOut bool
	limit    time.Duration
}

// observeWithVault observes the hosts and lists the vault at the same time. The vault gets a
// quarter of the timeout, so that it cannot delay the diagnosis of a healthy cluster for long.
func observeWithVault(ctx context.Context, f *rpc.Fleet, budget time.Duration, hashes observe.Hashes) (cluster.Facts, *listedVault) {
	listed, cfg := make(chan *listedVault, 1), f.Config
	go func() { listed <- listVault(ctx, cfg, budget/4) }()
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	return facts, <-listed
}

// listVault lists the configured vault, if there is one. The caller closes the result.
func listVault(ctx context.Context, cfg cluster.Config, limit time.Duration) *listedVault {
	l := &listedVault{cfg: cfg, limit: limit}
	if cfg.Vault == nil {
		return l
	}
	begin := time.Now()
	if l.vault, l.err = backup.OpenVault(cfg, backup.Options{ListWithin: limit}); l.err == nil {
		l.Listing, l.err = l.vault.ListCluster(ctx, cfg.Cluster)
	}
	l.timedOut = (l.err != nil || len(l.Down) > 0) && time.Since(begin) >= limit
	return l
}

// extend lists the vault again with a longer limit, if a target ran out of time.
func (l *listedVault) extend(ctx context.Context, limit time.Duration) {
	if l.timedOut && limit > l.limit {
		l.close()
		*l = *listVault(ctx, l.cfg, limit)
	}
}

func (l *listedVault) close() {
	if l.vault != nil {
		_ = l.vault.Close() // it was only read
	}
}
