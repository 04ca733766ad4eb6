package observe

import (
	"context"
	"sync"
	"time"
)

// Uploader is an Asker that may first have to upload the salvor binary to its host. The byte count
// grows as long as the upload makes progress.
type Uploader interface {
	Travels() (moved int64, travels bool)
}

// uploadStallLimit is how long an upload may make no progress before it counts against the timeout.
const uploadStallLimit = 5 * time.Second

// observationContext is a context that expires when an observation has used up its time. Time spent
// uploading the binary does not count, so the first observation of a host gets as much time as any
// later one. The deadline moves forward during an upload.
type observationContext struct {
	context.Context
	done chan struct{}

	mu   sync.Mutex
	left time.Duration
	err  error
}

// withObservationTimeout returns a context that is done after budget of observing, or with its parent.
func withObservationTimeout(parent context.Context, budget time.Duration, hosts []Target) (ctx *observationContext, cancel func()) {
	b := &observationContext{Context: parent, done: make(chan struct{}), left: budget}
	stop := make(chan struct{})
	go b.run(stop, uploadMonitor(hosts))
	return b, sync.OnceFunc(func() { close(stop); b.end(context.Canceled) })
}

// run counts down the time that is not spent uploading.
func (b *observationContext) run(stop <-chan struct{}, uploading func() bool) {
	last := time.Now()
	for {
		b.mu.Lock()
		next := min(b.left, 100*time.Millisecond)
		b.mu.Unlock()
		select {
		case <-stop:
			return
		case <-b.Context.Done():
			b.end(b.Context.Err())
			return
		case <-time.After(next):
		}
		now := time.Now()
		if !uploading() {
			b.mu.Lock()
			b.left -= now.Sub(last)
			used := b.left <= 0
			b.mu.Unlock()
			if used {
				b.end(context.DeadlineExceeded)
				return
			}
		}
		last = now
	}
}

// end makes the context done with err, unless it is done already.
func (b *observationContext) end(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		b.err = err
		close(b.done)
	}
}

// Done returns a channel that is closed when the time is used up.
func (b *observationContext) Done() <-chan struct{} { return b.done }

// Err returns the reason why the context is done.
func (b *observationContext) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// Deadline returns when the time will be used up if there are no further uploads.
func (b *observationContext) Deadline() (time.Time, bool) {
	b.mu.Lock()
	end := time.Now().Add(max(0, b.left))
	b.mu.Unlock()
	if d, ok := b.Context.Deadline(); ok && d.Before(end) {
		return d, true
	}
	return end, true
}

// uploadMonitor returns a function that reports whether an upload to any host is making progress.
func uploadMonitor(hosts []Target) func() bool {
	type progress struct {
		moved int64
		at    time.Time
	}
	seen := make([]progress, len(hosts))
	return func() bool {
		progressing := false
		for i, h := range hosts {
			uploader, ok := h.Asker.(Uploader)
			if !ok {
				continue
			}
			moved, uploading := uploader.Travels()
			if moved != seen[i].moved || seen[i].at.IsZero() || !uploading {
				seen[i] = progress{moved, time.Now()}
			}
			progressing = progressing || uploading && time.Since(seen[i].at) < uploadStallLimit
		}
		return progressing
	}
}
