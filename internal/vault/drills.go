package vault

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// drillsKey holds the results of drills, which outlive their backups.
func drillsKey(cluster string) string {
	return fmt.Sprintf("drills/%.8x/", sha256.Sum256([]byte(cluster)))
}

// KeepDrill signs a result, and stores it on every target that takes it.
func (v *Vault) KeepDrill(ctx context.Context, cluster string, result any) error {
	b, err := catalog.Sign(catalog.KindDrill, result, v.cfg.Signer)
	if err != nil {
		return err
	}
	name := drillsKey(cluster) + v.stamp() + ".json"
	return unlessOne(v.each(ctx, func(ctx context.Context, t target.Target) error {
		if err := v.ready(ctx, t); err != nil {
			return err
		}
		return putDoc(ctx, t, name, b, time.Time{})
	}))
}

// Drills gives the last results, oldest first, and the keys of those that are not believed.
func (v *Vault) Drills(ctx context.Context, cluster string, last int) (results []json.RawMessage, doubtful []string, err error) {
	var mu sync.Mutex
	holders := map[string][]target.Target{}
	err = unlessOne(v.each(ctx, func(ctx context.Context, t target.Target) error {
		all, err := t.List(ctx, drillsKey(cluster))
		mu.Lock()
		defer mu.Unlock()
		for _, o := range all {
			if !o.Partial {
				holders[o.Key] = append(holders[o.Key], t)
			}
		}
		return err
	}))
	keys, _ := v.trusted(ctx)
	mu.Lock() // a target that hangs may still answer
	defer mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(holders))[max(0, len(holders)-last):] {
		var result json.RawMessage
		if slices.ContainsFunc(holders[name], func(t target.Target) bool {
			b, err := target.ReadAll(ctx, t, name, 1<<20)
			return err == nil && catalog.Verify(catalog.KindDrill, b, keys, &result) == nil
		}) {
			results = append(results, result)
		} else {
			doubtful = append(doubtful, name)
		}
	}
	return results, doubtful, err
}

// unlessOne is all failures, unless one target has succeeded.
func unlessOne(of map[string]error) (all error) {
	for _, err := range of {
		if err == nil {
			return nil
		}
		all = errors.Join(all, err)
	}
	return all
}
