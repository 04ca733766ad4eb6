package transporttest

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/transport"
)

// silenceLimit is far longer than a busy host pauses a process.
const silenceLimit = 2 * time.Second

// mutingTransport discards what is written to its sessions once muted is set.
type mutingTransport struct {
	transport.Transport
	muted *atomic.Bool
}

func (m mutingTransport) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	s, err := m.Transport.Start(ctx, args...)
	return mutingStream{s, m.muted}, err
}

type mutingStream struct {
	transport.Stream
	muted *atomic.Bool
}

func (s mutingStream) Write(p []byte) (int, error) {
	if s.muted.Load() {
		return len(p), nil
	}
	return s.Stream.Write(p)
}

// dialWithHeartbeats returns a client whose server gives up on it after silenceLimit, and a function that
// silences the client.
func (f fixture) dialWithHeartbeats(t *testing.T) (c *transport.Client, mute func()) {
	t.Helper()
	link := mutingTransport{f.transport, new(atomic.Bool)}
	c, err := transport.Dial(f.ctx, link, transport.DialOptions{Version: Version, StateDir: f.dir + "/state", Heartbeat: 50 * time.Millisecond, Silence: silenceLimit})
	if err != nil {
		t.Fatal(err)
	}
	return c, func() { link.muted.Store(true) }
}

// testSilence checks that when a coordinator disappears without closing the connection, its work is
// stopped first and its lock is released afterwards.
func testSilence(t *testing.T, f fixture) {
	quiet, mute := f.dialWithHeartbeats(t)
	defer quiet.Close()
	if err := quiet.Lock(f.ctx, transport.NewOwner("case-1")); err != nil {
		t.Fatal(err)
	}
	stopped := f.dir + "/stopped"
	done := startBlockingCall(f.ctx, t, quiet, blockParams{Stopped: stopped})
	mute() // only now, because taking the lock waits for the disk
	other := f.dial(t)
	for {
		err := other.Lock(f.ctx, transport.NewOwner("case-2"))
		if err == nil {
			break
		}
		if !errors.Is(err, transport.ErrLocked) || f.ctx.Err() != nil {
			t.Fatalf("Lock() = %v, want the silent coordinator's lock to be released", err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	if _, err := os.Stat(stopped); err != nil {
		t.Errorf("the lock was released while work was still running: %v", err)
	}
	if err := <-done; err == nil {
		t.Error("the silent coordinator's call succeeded, want an error")
	}
}

// testHeartbeat checks that heartbeats keep an idle connection open.
func testHeartbeat(t *testing.T, f fixture) {
	c, _ := f.dialWithHeartbeats(t)
	defer c.Close()
	select {
	case <-c.Broken():
		t.Fatal("the connection ended despite heartbeats")
	case <-time.After(silenceLimit * 3 / 2):
	}
	if err := c.Lock(f.ctx, transport.NewOwner("case-1")); err != nil {
		t.Error(err)
	}
}
