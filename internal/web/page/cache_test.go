package page

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// withCache runs test on a fake clock, with a cache of two entries that loads one at a time.
func withCache(t *testing.T, test func(*testing.T, *Cache[int32])) {
	synctest.Test(t, func(t *testing.T) {
		loader := NewLoader(t.Context())
		defer loader.Close()
		test(t, NewCache[int32](loader, CacheLimits{Interval: time.Minute, Entries: 2, Loads: 1}))
	})
}

// counter returns a load that takes d, and whose value is the number of its calls.
func counter(d time.Duration) func(context.Context) (int32, error) {
	var calls atomic.Int32
	return func(context.Context) (int32, error) {
		time.Sleep(d)
		return calls.Add(1), nil
	}
}

func TestReadersShareOneLoad(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache[int32]) {
		load := counter(firstLoadWait / 2)
		var readers sync.WaitGroup
		for range 20 {
			readers.Go(func() {
				if r := c.Get("a", load); !r.Ready() || r.Value != 1 || r.Loading {
					t.Errorf("got %+v, want the first load's value", r)
				}
			})
		}
		readers.Wait()
	})
}

func TestOldValueKeepsItsAgeDuringALoad(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache[int32]) {
		load, began := counter(20*time.Second), time.Now()
		if r := c.Get("a", load); r.Ready() || !r.Loading {
			t.Errorf("during the first load: %+v", r)
		}
		time.Sleep(idleLimit / 2)
		if r := c.Get("a", load); r.Value != 1 || !r.At.Equal(began) || !r.Loading {
			t.Errorf("during the second load: %+v, want value 1 of %v", r, began)
		}
		time.Sleep(30 * time.Second)
		if r := c.Get("a", load); r.Value != 2 {
			t.Errorf("after the second load: %+v", r)
		}
		time.Sleep(2 * idleLimit)
		if r := c.Get("a", load); r.Ready() {
			t.Errorf("got %+v, want the idle value dropped", r)
		}
	})
}

func TestFailedLoadIsShownAndRetried(t *testing.T) {
	for _, fail := range []func(context.Context) (int32, error){
		func(context.Context) (int32, error) { return 0, io.EOF },
		func(context.Context) (int32, error) { panic("bug") },
	} {
		withCache(t, func(t *testing.T, c *Cache[int32]) {
			if r := c.Get("a", fail); r.Err == nil || r.Ready() {
				t.Errorf("got %+v, want an error", r)
			}
			time.Sleep(3 * retryAfter)
			if r := c.Get("a", counter(0)); !r.Ready() {
				t.Errorf("got %+v, want a value", r)
			}
		})
	}
}

func TestBackoff(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache[int32]) {
		c.limits.Backoff = true
		var calls atomic.Int32
		for range 100 {
			c.Get("a", func(context.Context) (int32, error) { return calls.Add(1), io.EOF })
			time.Sleep(time.Second)
		}
		if got := calls.Load(); got != 4 {
			t.Errorf("got %d loads, want 4: at 0, 10, 30 and 70 s", got)
		}
	})
}

func TestCacheLimits(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache[int32]) {
		c.Get("slow", counter(5*time.Second))
		load := counter(time.Millisecond)
		if r := c.Get("a", load); r.Ready() || !r.Loading {
			t.Errorf("got %+v, want it to wait for the other load", r)
		}
		time.Sleep(5 * time.Second)
		for _, key := range []string{"a", "b", "c"} {
			c.Get(key, load)
		}
		if b, a := c.Get("b", load).Value, c.Get("a", load).Value; b != 2 || a != 4 {
			t.Errorf("b = %d, a = %d; want b kept (2) and a loaded again (4)", b, a)
		}
	})
}
