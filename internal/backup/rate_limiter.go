package backup

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
)

// rateLimiter limits throughput to a number of bytes per second. Callers are served in order.
type rateLimiter struct {
	rate int64 // bytes per second
	mu   sync.Mutex
	next time.Time // when the bytes that were granted so far have been sent
}

func (p *rateLimiter) wait(ctx context.Context, n int64) {
	p.mu.Lock()
	now := time.Now()
	if p.next.Before(now) {
		p.next = now
	}
	at := p.next
	p.next = p.next.Add(time.Duration(float64(n) / float64(p.rate) * float64(time.Second)))
	p.mu.Unlock()
	_ = wait.Sleep(ctx, at.Sub(now)) // the caller notices that ctx has ended
}
