package transport

import (
	"sync"
	"time"
)

// watchdog calls a function once if touch is not called within the time limit.
type watchdog struct {
	mu    sync.Mutex
	timer *time.Timer
	limit time.Duration
}

func newWatchdog(limit time.Duration, expired func()) *watchdog {
	return &watchdog{limit: limit, timer: time.AfterFunc(limit, expired)}
}

// touch restarts the time limit, unless the watchdog has expired or was stopped.
func (w *watchdog) touch() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer.Stop() {
		w.timer.Reset(w.limit)
	}
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
}
