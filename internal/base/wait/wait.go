// Package wait sleeps, polls and retries until a context ends, and waits for parallel calls.
//
// Polling always makes a first attempt at once, even if the context has ended. The interval is
// the pause between the end of one attempt and the start of the next, and a time limit never
// interrupts an attempt.
package wait

import (
	"context"
	"time"
)

// Sleep pauses for d. It returns the context's error if the context ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Every repeats the body of a range loop until the context ends:
//
//	for range wait.Every(ctx, time.Second) { … }
func Every(ctx context.Context, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		for yield() && Sleep(ctx, interval) == nil {
		}
	}
}

// UpTo is like Every, but also stops after the first attempt that ends later than limit.
// After the loop, the context's error tells a cancellation from a timeout.
func UpTo(ctx context.Context, limit, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		end := time.Now().Add(limit)
		for yield() && !time.Now().After(end) && Sleep(ctx, interval) == nil {
		}
	}
}

// Retry calls try until it succeeds, limit has passed or the context ends. It returns the error
// of the last attempt, which explains more than the context's error does.
func Retry(ctx context.Context, limit, interval time.Duration, try func() error) (err error) {
	for range UpTo(ctx, limit, interval) {
		if err = try(); err == nil {
			break
		}
	}
	return err
}
