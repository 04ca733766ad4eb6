//go:build !mutants

package wait

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// recorder is a test whose failure is recorded instead of reported.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failureOf runs f and returns the message with which it failed, if any.
func failureOf(t *testing.T, f func(testing.TB)) string {
	r, done := &recorder{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		f(r)
	}()
	<-done
	return r.failure
}

func TestUntil(t *testing.T) {
	for name, c := range map[string]struct {
		// state describes the system after some minutes; "" ends the wait.
		state func(minutes int) string
		want  string
	}{
		"slow progress": {state: func(m int) string { return strings.Repeat("x", max(0, 60-m)) }},
		"stuck":         {state: func(m int) string { return fmt.Sprint(min(m, 5), " of 9") }, want: "no progress for 3m0s: 5 of 9"},
		"only the clock moves": {state: func(m int) string {
			return fmt.Sprintf("E1226 12:%02d:05.123 %d dial 127.0.0.1:%d: pod Pending %*dm3s", m, 70+m, 40000+m, m, m)
		}, want: "no progress"},
		"flapping": {state: func(m int) string { return fmt.Sprint("state ", m%2) }, want: "no progress"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				got := failureOf(t, func(t testing.TB) {
					Until(t, "nodes", func() error {
						if s := c.state(int(time.Since(start).Minutes())); s != "" {
							return errors.New(s)
						}
						return nil
					})
				})
				if c.want != "" && time.Since(start) > 3*StallLimit {
					t.Errorf("failed only after %s", time.Since(start))
				}
				if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
					t.Errorf("failure %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, lasts := time.Now(), 0
		for last := range Attempts() {
			if last != (time.Since(start) >= StallLimit) {
				t.Fatalf("after %s: last = %v", time.Since(start), last)
			}
			if last {
				lasts++
			}
		}
		if lasts != 1 {
			t.Errorf("%d attempts were the last one", lasts)
		}
	})
}

func TestReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan int, 1)
		c <- 7
		if got := Receive(t, "a value", c); got != 7 {
			t.Errorf("received %d, want 7", got)
		}
		if got := failureOf(t, func(t testing.TB) { Receive(t, "another value", c) }); !strings.Contains(got, "another value") {
			t.Errorf("failure %q does not name what was waited for", got)
		}
	})
}

func TestWhileProgressing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ctx, stop := WhileProgressing(t.Context(), func() int { return min(60, int(time.Since(start).Minutes())) })
		defer stop()
		<-ctx.Done()
		if took := time.Since(start); took != time.Hour+StallLimit || !errors.Is(context.Cause(ctx), ErrStalled) {
			t.Errorf("progress for an hour: canceled after %s with %v", took, context.Cause(ctx))
		}
	})
}
