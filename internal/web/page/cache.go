package page

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	// firstLoadWait is how long a request waits for a value that has never been loaded.
	firstLoadWait = time.Second
	// retryAfter is the pause after a load has failed.
	retryAfter  = 10 * time.Second
	loadTimeout = 15 * time.Minute
	// idleLimit is how long a value that no page requests is kept. It may hold decrypted objects.
	idleLimit = 20 * time.Minute
)

// Loader runs loads in the background.
type Loader struct {
	ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex // orders start and Close
	loads  sync.WaitGroup
}

// NewLoader returns a Loader whose loads end with ctx.
func NewLoader(ctx context.Context) *Loader {
	ctx, cancel := context.WithCancel(ctx)
	return &Loader{ctx: ctx, cancel: cancel}
}

// Close cancels the loads and waits for them, so that they leave no temporary files.
func (l *Loader) Close() {
	l.mu.Lock()
	l.cancel()
	l.mu.Unlock()
	l.loads.Wait()
}

func (l *Loader) start(load func(context.Context)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return
	}
	l.loads.Go(func() {
		ctx, cancel := context.WithTimeout(l.ctx, loadTimeout)
		defer cancel()
		load(ctx)
	})
}

// Reading is the result of the last load of a value. Requests share Value, and must not modify it.
type Reading[T any] struct {
	Value T
	Err   error
	// At is when that load began. It is zero until the first load has ended.
	At time.Time
	// Loading is true if a newer result is expected.
	Loading bool
}

// Ready reports whether there is a Value.
func (r Reading[T]) Ready() bool { return !r.At.IsZero() && r.Err == nil }

// CacheLimits bounds the work and the memory of a Cache.
type CacheLimits struct {
	// Interval is the pause between two loads of a value.
	Interval time.Duration
	// Entries is how many values are kept, and Loads how many may be loading at once.
	Entries, Loads int
	// Backoff doubles the pause after each failure, up to Interval. It suits loads that download much.
	Backoff bool
}

// Cache shares slow observations between requests. However many people have a page open, they see
// the same result, and the cluster is queried once. Nothing is loaded while no page is open.
type Cache[T any] struct {
	loader  *Loader
	limits  CacheLimits
	mu      sync.Mutex
	entries map[string]*cacheEntry[T]
	loading int
}

type cacheEntry[T any] struct {
	Reading[T]
	used, expires, loadBegan time.Time
	// backoff is the pause after the next failure, if that is longer than retryAfter.
	backoff time.Duration
	// idle removes the entry.
	idle *time.Timer
	// done is closed when the current load ends.
	done chan struct{}
}

// NewCache returns an empty cache.
func NewCache[T any](loader *Loader, limits CacheLimits) *Cache[T] {
	return &Cache[T]{loader: loader, limits: limits, entries: map[string]*cacheEntry[T]{}}
}

// Get returns the last reading for key, and starts load in the background if that is due. If there
// is no recent reading, it waits briefly. load outlives the request, so it must not use it.
func (c *Cache[T]) Get(key string, load func(context.Context) (T, error)) Reading[T] {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entry(key)
	overdue := time.Since(e.expires)
	if overdue >= 0 && !e.Loading && c.loading < c.limits.Loads {
		e.Loading, e.loadBegan, e.done = true, time.Now(), make(chan struct{})
		c.loading++
		c.loader.start(func(ctx context.Context) { c.fill(ctx, e, load) })
	}
	if done, deadline := e.done, e.loadBegan.Add(firstLoadWait); e.Loading && overdue > retryAfter {
		c.mu.Unlock()
		select {
		case <-done:
		case <-time.After(time.Until(deadline)):
		}
		c.mu.Lock()
	}
	reading := e.Reading
	reading.Loading = e.Loading || time.Now().After(e.expires) // the load may be waiting for its turn
	return reading
}

// entry returns the entry for key. To make room for a new one, it drops the least recently used.
func (c *Cache[T]) entry(key string) *cacheEntry[T] {
	if c.entries[key] == nil {
		if len(c.entries) >= c.limits.Entries {
			c.evict()
		}
		c.entries[key] = &cacheEntry[T]{idle: time.AfterFunc(idleLimit, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.entries, key)
		})}
	}
	e := c.entries[key]
	e.used = time.Now()
	e.idle.Reset(idleLimit)
	return e
}

func (c *Cache[T]) evict() {
	var oldestKey string
	var oldest *cacheEntry[T]
	for key, e := range c.entries {
		if !e.Loading && (oldest == nil || e.used.Before(oldest.used)) {
			oldestKey, oldest = key, e
		}
	}
	if oldest != nil {
		oldest.idle.Stop()
		delete(c.entries, oldestKey)
	}
}

func (c *Cache[T]) fill(ctx context.Context, e *cacheEntry[T], load func(context.Context) (T, error)) {
	result := Reading[T]{At: time.Now()}
	defer func() {
		if p := recover(); p != nil { // one page must not end the console during an outage
			result.Err = i18n.Errorf("internal error: %v", p)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		keep := c.limits.Interval
		if result.Err != nil {
			keep = min(keep, max(retryAfter, e.backoff))
		}
		if e.backoff = 0; result.Err != nil && c.limits.Backoff {
			e.backoff = 2 * keep
		}
		e.Reading, e.expires = result, time.Now().Add(keep)
		c.loading--
		close(e.done)
	}()
	result.Value, result.Err = load(ctx)
}
