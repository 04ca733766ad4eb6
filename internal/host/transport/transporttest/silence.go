package transporttest

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/transport"
)

// testSilence checks that when a coordinator disappears without closing the connection, its work is
// stopped first and its lock is released afterwards.
func testSilence(t *testing.T, f fixture) {
	quiet, err := transport.Dial(f.ctx, f.transport, transport.DialOptions{Version: Version, StateDir: f.dir + "/state", Heartbeat: time.Hour, Silence: 500 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer quiet.Close()
	if err := quiet.Lock(f.ctx, transport.NewOwner("case-1")); err != nil {
		t.Fatal(err)
	}
	stopped := f.dir + "/stopped"
	done := startBlockingCall(f.ctx, t, quiet, blockParams{Stopped: stopped})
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
	c, err := transport.Dial(f.ctx, f.transport, transport.DialOptions{Version: Version, StateDir: f.dir + "/state", Heartbeat: 50 * time.Millisecond, Silence: 500 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	select {
	case <-c.Broken():
		t.Fatal("the connection ended despite heartbeats")
	case <-time.After(1200 * time.Millisecond):
	}
	if err := c.Lock(f.ctx, transport.NewOwner("case-1")); err != nil {
		t.Error(err)
	}
}
