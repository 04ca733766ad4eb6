package wait

import "sync"

// Parallel calls f on all items concurrently, and returns the results in the order of the items.
func Parallel[T, R any](items []T, f func(T) R) []R {
	out := make([]R, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { out[i] = f(item) })
	}
	wg.Wait()
	return out
}
