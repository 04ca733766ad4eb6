package observe

import (
	"context"
	"sync"
	"time"
)

// Traveller is an Asker to which salvor itself may have to travel first. Moved grows
// as long as it gets on.
type Traveller interface {
	Travels() (moved int64, travels bool)
}

// standstill is how long a journey may make no progress before its time counts.
const standstill = 5 * time.Second

// budgeted is a context that ends when a look has used up its time. The time in which
// salvor travels to a machine that never had it does not count: the first look has as
// much for looking as any other. Its deadline moves meanwhile.
type budgeted struct {
	context.Context
	done chan struct{}

	mu   sync.Mutex
	left time.Duration
	err  error
}

// withBudget gives a context that ends after a time of looking, or with its parent.
func withBudget(parent context.Context, budget time.Duration, hosts []Reached) (ctx *budgeted, cancel func()) {
	b := &budgeted{Context: parent, done: make(chan struct{}), left: budget}
	over := make(chan struct{})
	go b.run(over, journeys(hosts))
	return b, sync.OnceFunc(func() { close(over); b.end(context.Canceled) })
}

// run counts the time that is not spent on the way.
func (b *budgeted) run(over <-chan struct{}, travelling func() bool) {
	last := time.Now()
	for {
		b.mu.Lock()
		next := min(b.left, 100*time.Millisecond)
		b.mu.Unlock()
		select {
		case <-over:
			return
		case <-b.Context.Done():
			b.end(b.Context.Err())
			return
		case <-time.After(next):
		}
		now := time.Now()
		if !travelling() {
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

func (b *budgeted) end(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		b.err = err
		close(b.done)
	}
}

// Done is closed when the time is used up.
func (b *budgeted) Done() <-chan struct{} { return b.done }

// Err says why the context has ended.
func (b *budgeted) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// Deadline is when the time is used up if nobody travels from now on.
func (b *budgeted) Deadline() (time.Time, bool) {
	b.mu.Lock()
	end := time.Now().Add(max(0, b.left))
	b.mu.Unlock()
	if d, ok := b.Context.Deadline(); ok && d.Before(end) {
		return d, true
	}
	return end, true
}

// journeys tells, each time it is asked, whether salvor gets on to any machine.
func journeys(hosts []Reached) func() bool {
	type progress struct {
		moved int64
		at    time.Time
	}
	seen := make([]progress, len(hosts))
	return func() bool {
		any := false
		for i, h := range hosts {
			t, is := h.Asker.(Traveller)
			if !is {
				continue
			}
			moved, travels := t.Travels()
			if moved != seen[i].moved || seen[i].at.IsZero() || !travels {
				seen[i] = progress{moved, time.Now()}
			}
			any = any || travels && time.Since(seen[i].at) < standstill
		}
		return any
	}
}
