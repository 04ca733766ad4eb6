// Package wait lets a test wait for a condition without assuming how fast the
// machine is. Until and WhileProgressing wait for as long as the observed state keeps
// changing. The other functions wait for a single step, for up to StallLimit.
package wait

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"strings"
	"testing"
	"time"
)

// ErrStalled reports that a wait timed out because nothing changed.
var ErrStalled = errors.New("no progress")

// Until calls check until it returns nil. The error describes the current state,
// such as "2 of 4 nodes are Ready"; each state not seen before counts as progress.
// The test fails with the last error after StallLimit without progress.
func Until(t testing.TB, what string, check func() error) {
	t.Helper()
	Poller{}.Until(t, what, check)
}

// For is Until for a condition that has no intermediate states.
func For(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Until(t, what, func() error {
		if !condition() {
			return errors.New("the condition is still false")
		}
		return nil
	})
}

// Attempts is the loop of For, for a test that reports its own failure. It pauses
// between iterations, and yields true for the last one, after StallLimit.
func Attempts() iter.Seq[bool] {
	return func(yield func(last bool) bool) {
		start := time.Now()
		for pause := firstPause; ; pause = longer(pause) {
			last := time.Since(start) >= StallLimit
			if !yield(last) || last {
				return
			}
			time.Sleep(pause)
		}
	}
}

// Pauses start short and grow, so that short waits end promptly and long ones cost little.
const firstPause = 5 * time.Millisecond

func longer(pause time.Duration) time.Duration { return min(pause*5/4, 200*time.Millisecond) }

// Receive returns the next value of a channel, or fails the test after StallLimit.
func Receive[T any](t testing.TB, what string, c <-chan T) T {
	t.Helper()
	var value T
	select {
	case value = <-c:
	case <-time.After(StallLimit):
		t.Fatalf("waiting for %s: nothing was received in %s", what, StallLimit)
	}
	return value
}

// Context returns a context for a single operation that reports no progress, such
// as one request. It ends with the test, or after StallLimit.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), StallLimit)
	t.Cleanup(cancel)
	return ctx
}

// WhileProgressing returns a context for a long operation, such as a recovery. It
// is canceled with ErrStalled when progress has returned the same value for
// StallLimit. progress is called from another goroutine until stop is called.
func WhileProgressing(parent context.Context, progress func() int) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		last, since := progress(), time.Now()
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Second):
			}
			if now := progress(); now != last {
				last, since = now, time.Now()
			} else if time.Since(since) >= StallLimit {
				cancel(fmt.Errorf("%w for %s", ErrStalled, StallLimit))
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// Poller is a configurable Until. The zero value uses the defaults.
type Poller struct {
	// Interval is the shortest pause between two checks.
	Interval time.Duration
	// StallLimit replaces the package's limit, for a condition that also waits for
	// long timers of the programs under test.
	StallLimit time.Duration
}

// Until is like the function Until.
func (p Poller) Until(t testing.TB, what string, check func() error) {
	t.Helper()
	ctx := context.Background() // not the test's, which ends before its cleanups
	// Failing just before go test's -timeout reports the last error and runs the
	// cleanups. The timeout's panic does neither.
	if test, ok := t.(*testing.T); ok {
		if deadline, ok := test.Deadline(); ok {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, deadline.Add(-10*time.Second))
			defer cancel()
		}
	}
	if err := p.Poll(ctx, check); err != nil {
		t.Fatalf("waiting for %s: %v", what, err)
	}
}

// Poll is Until for code outside a test. It returns the last error of check, wrapped
// in ErrStalled or in the context's error.
func (p Poller) Poll(ctx context.Context, check func() error) error {
	limit := cmp.Or(p.StallLimit, StallLimit)
	seen := map[string]bool{}
	var lastProgress time.Time
	for pause := firstPause; ; pause = longer(pause) {
		err := check()
		if err == nil {
			return nil
		}
		switch state := stateOf(err); {
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		case !seen[state]:
			seen[state], lastProgress = true, time.Now()
		case time.Since(lastProgress) >= limit:
			return fmt.Errorf("%w for %s: %w", ErrStalled, limit, err)
		}
		time.Sleep(max(pause, p.Interval))
	}
}

// incidental matches what differs between two reports of the same state: times of day
// (with the process ID that follows in a klog line), durations, ages and ports.
var incidental = regexp.MustCompile(`\d\d:\d\d:\d\d(\.\d+( +\d+)?)?|\b(\d[\d.]* ?(ms|[smhd]))+\b|:\d{4,5}\b`)

// stateOf returns an error's text without what changes by itself. It ignores the width
// of columns, which follows their content.
func stateOf(err error) string {
	return strings.Join(strings.Fields(incidental.ReplaceAllString(err.Error(), "")), " ")
}
