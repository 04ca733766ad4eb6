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

	mu       sync.Mutex
	pending  *Progress
	lastSent time.Time
	ended    bool
}

// add records a progress report. It does nothing after finish.
func (s *progressSender) add(p Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	s.pending = &p
	if time.Since(s.lastSent) >= progressInterval {
		s.sendLocked()
	}
}

// finish sends the pending report, if any.
func (s *progressSender) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sendLocked()
	s.ended = true
}

func (s *progressSender) sendLocked() {
	if s.pending == nil {
		return
	}
	// The error is ignored because a lost connection cancels the call's context.
	_ = s.rpc.Notify(context.Background(), methodProgress, progressNotification{Call: s.call, Progress: *s.pending})
	s.pending, s.lastSent = nil, time.Now()
}
