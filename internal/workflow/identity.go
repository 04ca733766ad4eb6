package workflow

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/observe"
	"github.com/salvor-project/salvor/internal/remote"
)

// ObserveWithIdentity observes the hosts and, at the same time, asks the vault which
// cluster they should hold.
func ObserveWithIdentity(ctx context.Context, f *remote.Fleet, budget time.Duration, hashes observe.Hashes) Seen {
	facts, listed := observeWithVault(ctx, f, budget, hashes)
	defer listed.close()
	facts.Identity = listed.identity()
	return Seen{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// expectedIdentity reads the cluster's identity from the vault's catalog, if there is a vault.
func expectedIdentity(ctx context.Context, cfg cluster.Config, limit time.Duration) cluster.Known[cluster.Identity] {
	listed := listVault(ctx, cfg, limit)
	defer listed.close()
	return listed.identity()
}

func (l *listedVault) identity() cluster.Known[cluster.Identity] {
	if l.cfg.Vault == nil {
		return cluster.Known[cluster.Identity]{}
	}
	return cluster.From(l.Identity(backup.HomeOf(l.cfg)), l.err)
}
