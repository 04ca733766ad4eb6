package timelimit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyProgressSuspendsATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moving := func() (int64, bool) { return time.Now().UnixNano(), true }
		for name, c := range map[string]struct {
			activities []Activity
			want       time.Duration
		}{
			"none":        {nil, time.Second},
			"idle":        {[]Activity{func() (int64, bool) { return time.Now().UnixNano(), false }}, time.Second},
			"stalled":     {[]Activity{func() (int64, bool) { return 1, true }}, StallLimit + time.Second},
			"moving":      {[]Activity{moving}, time.Minute + time.Second},
			"two at once": {[]Activity{moving, moving}, time.Minute + time.Second},
		} {
			begin := time.Now()
			outer, cancel := WithTimeout(t.Context(), time.Second)
			inner, cancelInner := WithTimeout(outer, time.Hour)
			for _, a := range c.activities {
				done := Excuse(context.WithoutCancel(inner), a)
				time.AfterFunc(time.Minute, done)
				defer done()
			}
			<-outer.Done()
			if took := time.Since(begin); (took - c.want).Abs() > 2*tick {
				t.Errorf("%s: the timeout came after %s, want %s", name, took, c.want)
			}
			cancelInner()
			cancel()
		}
	})
}

func TestErrorsAreThoseOfPackageContext(t *testing.T) {
	slow := errors.New("slow")
	ctx, cancel := WithTimeoutCause(t.Context(), time.Millisecond, slow)
	defer cancel()
	child, cancelChild := context.WithCancel(ctx)
	defer cancelChild()
	if <-child.Done(); !errors.Is(child.Err(), context.DeadlineExceeded) || !errors.Is(context.Cause(child), slow) {
		t.Errorf("after the timeout: got %v, caused by %v", child.Err(), context.Cause(child))
	}
	parent, interrupt := context.WithCancelCause(t.Context())
	ctx, cancel = WithTimeout(parent, time.Hour)
	defer cancel()
	if interrupt(slow); !errors.Is(ctx.Err(), context.Canceled) || !errors.Is(context.Cause(ctx), slow) {
		t.Errorf("after an interrupt: got %v, caused by %v", ctx.Err(), context.Cause(ctx))
	}
}
