// Package timelimit provides timeouts that count only the time that a host takes. They are suspended while
// the binary is uploaded or an operator answers a prompt, so that the first contact with a host gets as
// much time as any later one. A timeout from package context that is nested in one of these may be suspended
// too, because it does not start a timer if its parent's deadline is earlier.
package timelimit

import (
	"context"
	"sync"
	"time"
)

// StallLimit is how long an activity may make no progress before it counts against the timeouts.
const StallLimit = 5 * time.Second

const tick = 50 * time.Millisecond

// Activity reports whether something is going on that is not the host's fault, and a count that grows with its progress.
type Activity func() (progress int64, active bool)

// clock measures how long the timeouts of one operation have been suspended. Nested timeouts share it,
// because what one of them waits for may be the upload that another has started.
type clock struct {
	mu        sync.Mutex
	suspended time.Duration
	// last is when suspended has last grown.
	last time.Time
}

type clockKey struct{}

// suspend adds the period from a time until now, unless another activity already has.
func (c *clock) suspend(from time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.suspended, c.last = c.suspended+min(now.Sub(from), now.Sub(c.last)), now
}

func (c *clock) total() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.suspended
}

// Excuse suspends the timeouts of ctx whenever an activity makes progress, until done is called.
func Excuse(ctx context.Context, activity Activity) (done func()) {
	c, limited := ctx.Value(clockKey{}).(*clock)
	if !limited {
		return func() {}
	}
	stop := make(chan struct{})
	go func() {
		seen, moved := int64(0), time.Now()
		for last := moved; ; last = time.Now() {
			select {
			case <-stop:
				return
			case <-time.After(tick):
			}
			progress, active := activity()
			if progress != seen || !active {
				seen, moved = progress, time.Now()
			}
			if active && time.Since(moved) < StallLimit {
				c.suspend(last)
			}
		}
	}()
	return sync.OnceFunc(func() { close(stop) })
}

// Share returns a context whose timeouts are suspended together. Nested timeouts always are.
func Share(ctx context.Context) context.Context {
	ctx, _ = withClock(ctx)
	return ctx
}

func withClock(ctx context.Context) (context.Context, *clock) {
	if c, ok := ctx.Value(clockKey{}).(*clock); ok {
		return ctx, c
	}
	c := &clock{}
	return context.WithValue(ctx, clockKey{}, c), c
}

// WithTimeout is context.WithTimeout for a timeout that Excuse can suspend.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return WithTimeoutCause(parent, timeout, context.DeadlineExceeded)
}

// WithTimeoutCause is like WithTimeout, and also sets the cause that context.Cause returns after the timeout.
func WithTimeoutCause(parent context.Context, timeout time.Duration, cause error) (context.Context, context.CancelFunc) {
	parent, c := withClock(parent)
	inner, cancel := context.WithCancelCause(parent)
	l := &limit{Context: inner, cancel: cancel, clock: c, base: time.Now().Add(timeout - c.total()), done: make(chan struct{})}
	go l.await(cause)
	return l, func() { l.end(context.Canceled, nil) }
}

// limit is a context whose deadline moves forward while its clock is suspended. It has its own done
// channel, so that derived contexts take their error from Err.
type limit struct {
	context.Context
	cancel context.CancelCauseFunc
	clock  *clock
	// base is the deadline without any suspension.
	base time.Time
	done chan struct{}

	once sync.Once
	err  error
}

func (l *limit) ownDeadline() time.Time { return l.base.Add(l.clock.total()) }

func (l *limit) await(cause error) {
	for time.Until(l.ownDeadline()) > 0 {
		select {
		case <-l.Context.Done():
			l.end(l.Context.Err(), nil)
			return
		case <-time.After(time.Until(l.ownDeadline())):
		}
	}
	l.end(context.DeadlineExceeded, cause)
}

func (l *limit) end(err, cause error) {
	l.once.Do(func() {
		l.err = err
		l.cancel(cause)
		close(l.done)
	})
}

// Done implements context.Context.
func (l *limit) Done() <-chan struct{} { return l.done }

// Err implements context.Context.
func (l *limit) Err() error {
	if err := l.Context.Err(); err != nil { // do not lag behind the parent
		l.end(err, nil)
	}
	select {
	case <-l.done:
		return l.err
	default:
		return nil
	}
}

// Deadline returns when the time will be used up if there is no further suspension.
func (l *limit) Deadline() (time.Time, bool) {
	own := l.ownDeadline()
	if d, ok := l.Context.Deadline(); ok && d.Before(own) {
		return d, true
	}
	return own, true
}
