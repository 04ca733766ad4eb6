package ssh

import (
	"sync"
	"time"
)

// pausableTimer fires once after a timeout. It can be paused, so that the time the operator takes to
// type a passphrase does not count against the host.
type pausableTimer struct {
	mu     sync.Mutex
	timer  *time.Timer
	left   time.Duration
	since  time.Time
	fired  bool
	pauses int
}

func newPausableTimer(limit time.Duration, expired func()) *pausableTimer {
	c := &pausableTimer{left: limit, since: time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer = time.AfterFunc(limit, func() {
		c.mu.Lock()
		if c.pauses > 0 {
			c.mu.Unlock()
			return
		}
		c.fired = true
		c.mu.Unlock()
		expired()
	})
	return c
}

// pause stops the clock until every caller has called its resume function. At least a second is then left.
func (t *pausableTimer) pause() (resume func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pauses++
	if t.pauses == 1 {
		t.timer.Stop()
		t.left -= time.Since(t.since)
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.pauses--
		if t.pauses == 0 {
			t.since = time.Now()
			t.timer.Reset(max(t.left, time.Second))
		}
	}
}

func (t *pausableTimer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pauses++ // stays paused permanently
	t.timer.Stop()
}

func (t *pausableTimer) hasFired() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.fired
}
