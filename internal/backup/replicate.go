package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// keptTiers returns the catalog, and the tiers of each backup that the retention policy keeps.
func (v *Vault) keptTiers(ctx context.Context, now time.Time) (vault.Catalogue, map[string][]string, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return cat, nil, err
	}
	kept := map[string][]string{}
	for _, k := range retention.Keep(cat.Entries, v.Policy, now).Keep {
		kept[k.Backup] = []string{}
		for _, r := range k.Reasons {
			if retention.Code(r.Code) == retention.KeepTier {
				kept[k.Backup] = append(kept[k.Backup], r.Args["tier"])
			}
		}
	}
	return cat, kept, nil
}

// CompleteKept makes the missing copies of the backups that the retention policy keeps, on the targets
// of their tiers. Backups that are about to be pruned are not copied. A directory gets older copies
// only while it has space to spare, so that they are not thinned again at once.
func (v *Vault) CompleteKept(ctx context.Context, now time.Time) ([]vault.Copied, error) {
	cat, kept, err := v.keptTiers(ctx, now)
	if err != nil {
		return nil, err
	}
	targetTiers := map[string][]string{}
	for _, t := range v.Config.Targets {
		targetTiers[t.Name] = t.Tiers
	}
	return v.Complete(ctx, func(e catalog.Entry, name string) bool {
		tiers, isKept := kept[e.Manifest.ID]
		storesAll := len(targetTiers[name]) == 0
		inTier := storesAll || slices.ContainsFunc(tiers, func(t string) bool { return slices.Contains(targetTiers[name], t) })
		return isKept && inTier && v.deservesSpace(ctx, cat, e, name)
	})
}

// deservesSpace reports whether a missing copy is worth its space on a target. A cluster's newest backup
// always is, and so is the repair of a copy.
func (v *Vault) deservesSpace(ctx context.Context, cat vault.Catalogue, e catalog.Entry, name string) bool {
	hasCopy := slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.Target == name })
	if hasCopy {
		return true
	}
	newest := entriesNamed(cat, e.Manifest.Cluster.Name)[0].Manifest
	if newest.ID == e.Manifest.ID {
		return true
	}
	space, known := v.Space(ctx, v.Targets[slices.IndexFunc(v.Targets, func(t target.Target) bool { return t.Name() == name })])
	if !known {
		return !e.Thinned(name)
	}
	part, _ := dataPart(newest)
	return space.Fits(e.Manifest.StoredBytes() + 2*(newest.StoredBytes()+scratchBytes(part)+logRoom(space)))
}

// LockKept locks each backup for the retention period of its tiers, if the tier has lock set and the
// target supports locks. A lock is never shortened.
func (v *Vault) LockKept(ctx context.Context, now time.Time) error {
	lockPeriods := map[string]time.Duration{}
	for _, t := range v.Config.Tiers {
		if t.Lock {
			lockPeriods[t.Name] = time.Duration(t.For)
		}
	}
	if len(lockPeriods) == 0 {
		return nil
	}
	cat, kept, err := v.keptTiers(ctx, now)
	if err != nil {
		return err
	}
	var failed []error
	for _, e := range cat.Entries {
		var end time.Time
		for _, t := range kept[e.Manifest.ID] {
			if span, locks := lockPeriods[t]; locks && e.Manifest.Created.Add(span).After(end) {
				end = e.Manifest.Created.Add(span)
			}
		}
		if end.After(now) {
			failed = append(failed, v.Retain(ctx, e, end))
		}
	}
	return errors.Join(failed...)
}
