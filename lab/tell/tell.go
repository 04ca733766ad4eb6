// Package tell prints the lab's progress with elapsed times.
package tell

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// Teller writes one line per event, prefixed with the seconds since it was created. It is safe for
// concurrent use.
type Teller struct {
	mu    sync.Mutex
	w     io.Writer
	start time.Time
}

// New returns a Teller that writes to w and measures time from now.
func New(w io.Writer) *Teller { return &Teller{w: w, start: time.Now()} }

// Say writes a line.
func (t *Teller) Say(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.w, "%7.1f s  %s\n", time.Since(t.start).Seconds(), fmt.Sprintf(format, args...))
}

// Step prints that a step has started. Calling done prints how long it took.
func (t *Teller) Step(format string, args ...any) (done func()) {
	what, begun := fmt.Sprintf(format, args...), time.Now()
	t.Say("%s …", what)
	return func() { t.Say("%s: %.1f s", what, time.Since(begun).Seconds()) }
}

// Elapsed returns the time since the Teller was created.
func (t *Teller) Elapsed() time.Duration { return time.Since(t.start) }
