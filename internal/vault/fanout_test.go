package vault

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/wait"
)

// sink is a target that waits after each chunk of four bytes.
type sink struct {
	namedTarget
	each time.Duration
	// end is the result of Put at EOF. If quits is true, Put succeeds without reading.
	end   error
	quits bool
	got   string
}

func (s *sink) Put(ctx context.Context, _ string, r io.Reader, _ target.PutOptions) error {
	for b := make([]byte, 4); !s.quits; {
		n, err := r.Read(b)
		if s.got += string(b[:n]); errors.Is(err, io.EOF) {
			return s.end
		} else if err != nil {
			return err
		}
		select {
		case <-time.After(s.each):
		case <-ctx.Done():
		}
	}
	return nil
}

// runFanout sends text to sinks with a one-minute timeout, and returns why each was dropped.
func runFanout(t *testing.T, text string, cfg Config, sinks ...*sink) (gone []error, err error) {
	cfg.Targets, cfg.Chunk, cfg.SlowTargetTimeout = []target.Target{namedTarget{}}, 4, time.Minute
	v, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	var all []target.Target
	for _, s := range sinks {
		all = append(all, s)
	}
	f := v.newFanout(t.Context(), "part", all, time.Time{})
	if _, err = io.WriteString(f, text); err == nil {
		err = f.finish()
	}
	for _, d := range f.uploads {
		gone = append(gone, d.dropped)
	}
	f.abort(nil)
	return gone, err
}

// withFakeClock runs a test under synctest, and panics if it does not finish.
func withFakeClock(t *testing.T, test func(*testing.T)) {
	defer time.AfterFunc(wait.StallLimit, func() { panic(t.Name() + " does not end") }).Stop()
	synctest.Test(t, test)
}

func TestEveryTargetGetsTheWholeStream(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		const text = "two chunks"
		a, b, sent := &sink{}, &sink{each: time.Second}, int64(0)
		gone, err := runFanout(t, text, Config{Throttle: func(_ context.Context, n int64) { sent += n }}, a, b)
		if err = errors.Join(err, errors.Join(gone...)); err != nil || a.got != text || b.got != text || sent != 2*int64(len(text)) {
			t.Errorf("targets got %q and %q, throttled %d bytes, %v", a.got, b.got, sent, err)
		}
	})
}

func TestFanoutDropsSlowAndFailedTargets(t *testing.T) {
	for name, x := range map[string]struct {
		second sink
		chunks int
		why    string
	}{
		"total delay exceeds the timeout": {sink{each: 5 * time.Second}, 40, "too slow"},
		"hangs at the end":                {sink{each: time.Hour}, 1, "too slow"},
		"fails at the end":                {sink{end: target.ErrFull}, 1, "no space"},
		"returns early":                   {sink{quits: true}, 40, "before the end of the stream"},
	} {
		withFakeClock(t, func(t *testing.T) {
			first, text, begin := &sink{}, strings.Repeat("four", x.chunks), time.Now()
			gone, err := runFanout(t, text, Config{}, first, &x.second)
			if err != nil || first.got != text || gone[1] == nil || !strings.Contains(gone[1].Error(), x.why) || time.Since(begin) > time.Minute {
				t.Errorf("%s: after %s, got %v, %v; want the second dropped with %q", name, time.Since(begin), gone, err, x.why)
			}
		})
	}
}

func TestFanoutWaitsForLastTarget(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		slow, text := &sink{each: time.Hour}, strings.Repeat("four", 10)
		if _, err := runFanout(t, text, Config{}, &sink{quits: true}, slow); err != nil || slow.got != text {
			t.Errorf("got %q, %v; want %q", slow.got, err, text)
		}
	})
}

// A canceled stream must not return io.EOF, or the target would store it as the complete part.
func TestCanceledStreamDoesNotReturnEOF(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	queue := make(chan []byte)
	cancel(errSlow)
	close(queue)
	for range 100 { // select chooses randomly between the two ready channels
		if _, err := (&queueReader{ctx: ctx, queue: queue}).Read(make([]byte, 1)); !errors.Is(err, errSlow) {
			t.Fatalf("got %v", err)
		}
	}
}

func TestProgressResetsWatchdog(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		v := &Vault{cfg: Config{IdleTimeout: time.Minute}}
		ctx, alive, end := v.withIdleTimeout(t.Context())
		defer end()
		r := observedReader{strings.NewReader("ab"), func(int64) { alive() }}
		for i, lives := range []bool{true, true, false} { // the third read returns no data
			_, _ = r.Read(make([]byte, 1))
			if time.Sleep(40 * time.Second); (ctx.Err() == nil) != lives {
				t.Errorf("after read %d: %v", i+1, context.Cause(ctx))
			}
		}
	})
}
