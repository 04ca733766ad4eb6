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
	identity, cfg := make(chan cluster.Known[cluster.Identity], 1), f.Config
	go func() { identity <- expectedIdentity(ctx, cfg, budget/4) }()
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	facts.Identity = <-identity
	return Seen{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// expectedIdentity reads the cluster's identity from the vault's catalog, if there is a vault.
func expectedIdentity(ctx context.Context, cfg cluster.Config, limit time.Duration) cluster.Known[cluster.Identity] {
	if cfg.Vault == nil {
		return cluster.Known[cluster.Identity]{}
	}
	v, err := OpenVault(cfg, backup.Options{ListWithin: limit})
	if err != nil {
		return cluster.From(cluster.Identity{}, err)
	}
	defer v.Close()
	return cluster.From(v.Identity(ctx, cfg.Cluster))
}
