package vault

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// drillsKey returns the key prefix of a cluster's drill results. They are stored apart from the
// backups, so that pruning does not remove them.
func drillsKey(cluster string) string {
	return fmt.Sprintf("drills/%.8x/", sha256.Sum256([]byte(cluster)))
}

// SaveDrill signs a drill result and stores it on every target. It fails only if all targets do.
func (v *Vault) SaveDrill(ctx context.Context, cluster string, result any) error {
	b, err := catalog.Sign(catalog.KindDrill, result, v.cfg.Signer)
	if err != nil {
		return err
	}
	name := drillsKey(cluster) + v.uniqueSuffix() + ".json"
	return errorIfAllFailed(v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		if err := v.prepareForWriting(ctx, t); err != nil {
			return err
		}
		return putDoc(ctx, t, name, b, time.Time{})
	}))
}

// Drills returns up to limit of the most recent results, oldest first, and the keys of those that
// could not be read and verified.
func (v *Vault) Drills(ctx context.Context, cluster string, limit int) (results []json.RawMessage, unverified []string, err error) {
	var mu sync.Mutex
	holders := map[string][]target.Target{}
	err = errorIfAllFailed(v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		objects, err := t.List(ctx, drillsKey(cluster))
		mu.Lock()
		defer mu.Unlock()
		for _, o := range objects {
			if !o.Partial {
				holders[o.Key] = append(holders[o.Key], t)
			}
		}
		return err
	}))
	keys, _ := v.trustedKeys(ctx)
	mu.Lock() // a target that timed out may still respond
	defer mu.Unlock()
	names := slices.Sorted(maps.Keys(holders))
	for _, name := range names[max(0, len(names)-limit):] {
		var result json.RawMessage
		readValid := func(t target.Target) bool {
			b, err := target.ReadAll(ctx, t, name, 1<<20)
			return err == nil && catalog.Verify(catalog.KindDrill, b, keys, &result) == nil
		}
		if slices.ContainsFunc(holders[name], readValid) {
			results = append(results, result)
		} else {
			unverified = append(unverified, name)
		}
	}
	return results, unverified, err
}
