package transport

import (
	"context"
	"sync"
	"time"

	"github.com/creachadair/jrpc2"
)

// progressInterval is the minimum time between two progress notifications of a call.
const progressInterval = 100 * time.Millisecond

// progressSender rate-limits the progress of a call. It sends the first report immediately, then
// at most one per progressInterval, and the last one before the call's response.
type progressSender struct {
	call int64
	rpc  *jrpc2.Server

	mu      sync.Mutex
	pending *Progress
	sent    time.Time
	ended   bool
}

// add records a progress report. It does nothing after finish.
func (n *progressSender) add(p Progress) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ended {
		return
	}
	n.pending = &p
	if time.Since(n.sent) >= progressInterval {
		n.sendLocked()
	}
}

// finish sends the pending report, if any.
func (n *progressSender) finish() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sendLocked()
	n.ended = true
}

func (n *progressSender) sendLocked() {
	if n.pending == nil {
		return
	}
	// The error is ignored because a lost connection cancels the call's context.
	_ = n.rpc.Notify(context.Background(), methodProgress, progressNotification{Call: n.call, Progress: *n.pending})
	n.pending, n.sent = nil, time.Now()
}
