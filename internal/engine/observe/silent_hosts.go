package observe

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// A host that accepts connections but never responds must not delay the results of all the others.
// It is abandoned once the others have answered, and it has been silent both for minSilence and for
// silenceFactor times as long as the slowest of the others took to connect.
const (
	minSilence    = 2 * time.Second
	silenceFactor = 5
)

// connectTracker decides how long to wait for the hosts that have not connected yet.
type connectTracker struct {
	mu    sync.Mutex
	began time.Time
	// silent counts the hosts that have not connected yet, asked those that have connected but not
	// answered yet, and reached all that have connected.
	silent, asked, reached int
	slowest                time.Duration
	timer                  *time.Timer
	giveUp                 chan struct{}
}

func newConnectTracker(hosts int) *connectTracker {
	return &connectTracker{began: time.Now(), silent: hosts, giveUp: make(chan struct{})}
}

// reach connects to a host, and gives up if the host stays silent for too long.
func (p *connectTracker) reach(ctx context.Context, a Asker) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan error, 1)
	if reacher, ok := a.(Reacher); ok {
		go func() { done <- reacher.Reach(ctx) }()
	} else {
		done <- nil
	}
	var err error
	select {
	case err = <-done:
	case <-p.giveUp:
		if hasResponded(a) {
			err = <-done // the host is responding, and may be receiving the binary
			break
		}
		select {
		case err = <-done: // it connected just in time
		default:
			cancel(i18n.Errorf("no response for %s, while all other hosts had responded", time.Since(p.began).Round(100*time.Millisecond)))
			err = <-done
			if err == nil {
				err = context.Cause(ctx)
			}
		}
	}
	p.update(func() {
		p.silent--
		if err == nil {
			p.asked++
			p.reached++
			p.slowest = max(p.slowest, time.Since(p.began))
		}
	})
	return err
}

// hasResponded reports whether any data has been received from the host, if its Asker tracks that.
func hasResponded(a Asker) bool {
	s, ok := a.(interface{ Spoke() bool })
	return ok && s.Spoke()
}

// answered records that a connected host has returned its facts.
func (p *connectTracker) answered() { p.update(func() { p.asked-- }) }

// failed records a host that cannot be reached at all.
func (p *connectTracker) failed() { p.update(func() { p.silent-- }) }

// update applies an update. It starts the timer once only silent hosts remain, provided that at least
// one other host has connected.
func (p *connectTracker) update(apply func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	apply()
	if p.silent > 0 && p.asked == 0 && p.reached > 0 && p.timer == nil {
		left := max(minSilence, silenceFactor*p.slowest) - time.Since(p.began)
		p.timer = time.AfterFunc(max(left, 0), func() { close(p.giveUp) })
	}
}
