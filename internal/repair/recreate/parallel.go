package recreate

import (
	"cmp"
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// maxRequests is the number of requests that are in flight at once.
const maxRequests = 16

// InParallel calls do for each index below n, until one call fails. A few calls are made in order.
func InParallel(ctx context.Context, n int, do func(i int) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(min(1+n/8, maxRequests))
	for i := 0; i < n && running.Err() == nil; i++ {
		group.Go(func() error { return do(i) })
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

// ByKind splits objects that are in creation order into runs of one kind.
func ByKind[T interface{ ID() worklist.Need }](all []T) (runs [][]T) {
	for len(all) > 0 {
		first, n := all[0].ID(), 1
		for n < len(all) && all[n].ID().Kind == first.Kind && all[n].ID().Group == first.Group {
			n++
		}
		runs, all = append(runs, all[:n]), all[n:]
	}
	return runs
}

// cache remembers the results of requests. It is safe for concurrent use.
type cache[K comparable, V any] struct {
	mu     sync.Mutex
	values map[K]V
}

func (c *cache[K, V]) get(key K, load func() (V, error)) (V, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if value, known := c.values[key]; known {
		return value, nil
	}
	if c.values == nil {
		c.values = map[K]V{}
	}
	value, err := load()
	if err == nil {
		c.values[key] = value
	}
	return value, err
}

func (c *cache[K, V]) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values = nil
}
