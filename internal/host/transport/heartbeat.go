package transport

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
)

// methodAlive is the coordinator's heartbeat notification. A coordinator that loses power or its
// network does not close the connection, so a host can detect that only by missing heartbeats.
const methodAlive = "alive"

// StaleLockTimeout is how long a host may keep the lock of a coordinator that has disappeared: the
// time to detect the missing heartbeats, plus the time to stop the running work.
const StaleLockTimeout = silenceTimeout + 10*time.Second

const (
	// heartbeatInterval is how often a coordinator sends a heartbeat.
	heartbeatInterval = 5 * time.Second
	// silenceTimeout is how long a host waits without receiving anything before it assumes that the
	// coordinator is gone. It then stops its work and releases the lock.
	silenceTimeout = 30 * time.Second
)

// sendHeartbeats sends heartbeats until the connection ends. A heartbeat may block while bulk data
// fills the pipe. That is harmless, because any data proves that the coordinator is alive.
func (c *Client) sendHeartbeats(every time.Duration) {
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-c.broken:
			return
		case <-t.C:
			// No timeout is needed: the call fails when the connection ends.
			if err := c.rpc.Notify(context.Background(), methodAlive, envelope{}); err != nil {
				return
			}
		}
	}
}

// activityReader records when data was last received.
type activityReader struct {
	r    io.Reader
	last atomic.Int64 // nanoseconds since begin
	// begin has a monotonic clock reading, so a change of the system time is not mistaken for silence.
	begin time.Time
}

func newActivityReader(r io.Reader) *activityReader { return &activityReader{r: r, begin: time.Now()} }

func (a *activityReader) Read(p []byte) (int, error) {
	n, err := a.r.Read(p)
	if n > 0 {
		a.last.Store(int64(time.Since(a.begin)))
	}
	return n, err
}

// watch calls onSilence and returns if nothing is received for limit. It also returns when ctx is done.
func (a *activityReader) watch(ctx context.Context, limit time.Duration, onSilence func()) {
	for wait.Sleep(ctx, limit/10) == nil {
		if time.Since(a.begin)-time.Duration(a.last.Load()) > limit {
			onSilence()
			return
		}
	}
}
