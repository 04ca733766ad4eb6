package vault

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// rereadAfter is how long a document is taken from the cache. Reading it again finds bit rot.
const rereadAfter = 24 * time.Hour

// documentCache holds the documents that listings have read. They are verified each time they are used.
type documentCache struct {
	mu    sync.Mutex
	docs  map[documentKey]cachedDocument
	swept time.Time
}

type documentKey struct{ target, key string }

type cachedDocument struct {
	content        []byte
	modified, read time.Time
}

type cacheKey struct{}

// WithDocumentCache returns a context in which listings, of any Vault, do not read a manifest, proof,
// hold or receipt again while its size and modification time are unchanged.
func WithDocumentCache(ctx context.Context) context.Context {
	return context.WithValue(ctx, cacheKey{}, &documentCache{docs: map[documentKey]cachedDocument{}})
}

// readDocument returns the content of a listed document.
func (v *Vault) readDocument(ctx context.Context, t target.Target, o target.Object) ([]byte, error) {
	c, ok := ctx.Value(cacheKey{}).(*documentCache)
	if !ok {
		return target.ReadAll(ctx, t, o.Key, maxDocument)
	}
	k, now := documentKey{t.Name(), o.Key}, v.cfg.Now()
	if d, ok := c.get(k, now); ok && d.modified.Equal(o.Modified) && int64(len(d.content)) == o.Size {
		return d.content, nil
	}
	content, err := target.ReadAll(ctx, t, o.Key, maxDocument)
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.docs[k] = cachedDocument{content, o.Modified, now}
	}
	return content, err
}

func (c *documentCache) get(k documentKey, now time.Time) (cachedDocument, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.swept) > time.Hour {
		c.swept = now
		maps.DeleteFunc(c.docs, func(_ documentKey, d cachedDocument) bool { return now.Sub(d.read) > rereadAfter })
	}
	d, ok := c.docs[k]
	return d, ok
}

// forgetDocuments removes the documents with a problem from the cache, in case only the read was bad.
func forgetDocuments(ctx context.Context, problems []Problem) {
	if c, ok := ctx.Value(cacheKey{}).(*documentCache); ok {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, p := range problems {
			delete(c.docs, documentKey{p.Target, key(p.Backup, p.Object)})
		}
	}
}
