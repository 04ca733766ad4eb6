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

// sink is a target that takes its time for each chunk of four bytes.
type sink struct {
	named
	each time.Duration
	// end is what it answers when it has all; quits has it say yes at once.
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

// spread sends a text to sinks, with a patience of a minute, and tells why each was let go.
func spread(t *testing.T, text string, cfg Config, sinks ...*sink) (gone []error, err error) {
	cfg.Targets, cfg.Chunk, cfg.Patience = []target.Target{named{}}, 4, time.Minute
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

// inNoTime runs a test with a clock that jumps, and ends it if it goes in circles.
func inNoTime(t *testing.T, test func(*testing.T)) {
	defer time.AfterFunc(wait.StallLimit, func() { panic(t.Name() + " does not end") }).Stop()
	synctest.Test(t, test)
}

func TestEveryTargetGetsTheWholeStream(t *testing.T) {
	inNoTime(t, func(t *testing.T) {
		const text = "two chunks"
		a, b, sent := &sink{}, &sink{each: time.Second}, int64(0)
		gone, err := spread(t, text, Config{Throttle: func(_ context.Context, n int64) { sent += n }}, a, b)
		if err = errors.Join(err, errors.Join(gone...)); err != nil || a.got != text || b.got != text || sent != 2*int64(len(text)) {
			t.Errorf("they got %q and %q, the throttle was told of %d bytes, %v", a.got, b.got, sent, err)
		}
	})
}

func TestWhoIsLetGo(t *testing.T) {
	for name, x := range map[string]struct {
		second sink
		chunks int
		why    string
	}{
		"one that keeps the other waiting, in sum": {sink{each: 5 * time.Second}, 40, "too slow"},
		"one that hangs at the end":                {sink{each: time.Hour}, 1, "too slow"},
		"one that fails at the end":                {sink{end: target.ErrFull}, 1, "no space"},
		"one that says yes before it has all":      {sink{quits: true}, 40, "before the stream had ended"},
	} {
		inNoTime(t, func(t *testing.T) {
			first, text, begin := &sink{}, strings.Repeat("four", x.chunks), time.Now()
			gone, err := spread(t, text, Config{}, first, &x.second)
			if err != nil || first.got != text || gone[1] == nil || !strings.Contains(gone[1].Error(), x.why) || time.Since(begin) > time.Minute {
				t.Errorf("%s: after %s let go for %v, %v", name, time.Since(begin), gone, err)
			}
		})
	}
}

func TestTheOnlyTargetLeftMayTakeItsTime(t *testing.T) {
	inNoTime(t, func(t *testing.T) {
		slow, text := &sink{each: time.Hour}, strings.Repeat("four", 10)
		if _, err := spread(t, text, Config{}, &sink{quits: true}, slow); err != nil || slow.got != text {
			t.Errorf("it got %q, %v", slow.got, err)
		}
	})
}

// TestAStreamThatWasCancelledDoesNotEnd: a target would keep what it has as the whole part.
func TestAStreamThatWasCancelledDoesNotEnd(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	queue := make(chan []byte)
	cancel(errSlow)
	close(queue)
	for range 100 { // which of the two it sees first is chance
		if _, err := (&queueReader{ctx: ctx, queue: queue}).Read(make([]byte, 1)); !errors.Is(err, errSlow) {
			t.Fatalf("got %v", err)
		}
	}
}

func TestWhoShowsLifeIsNotGivenUp(t *testing.T) {
	inNoTime(t, func(t *testing.T) {
		v := &Vault{cfg: Config{Quiet: time.Minute}}
		ctx, alive, end := v.watch(t.Context())
		defer end()
		r := heartbeatReader{strings.NewReader("ab"), alive}
		for i, lives := range []bool{true, true, false} { // the third read gives nothing
			_, _ = r.Read(make([]byte, 1))
			if time.Sleep(40 * time.Second); (ctx.Err() == nil) != lives {
				t.Errorf("after read %d: %v", i+1, context.Cause(ctx))
			}
		}
	})
}
