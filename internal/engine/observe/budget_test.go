package observe

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// traveller is a machine that salvor reaches after a while, getting on or not.
type traveller struct {
	caller
	takes  time.Duration
	moves  bool
	moved  atomic.Int64
	onTour atomic.Bool
	within time.Duration
}

func (t *traveller) Travels() (int64, bool) { return t.moved.Load(), t.onTour.Load() }

func (t *traveller) Reach(ctx context.Context) error {
	t.onTour.Store(true)
	defer t.onTour.Store(false)
	for end := time.Now().Add(t.takes); time.Now().Before(end); {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
		if t.moves {
			t.moved.Add(1)
		}
	}
	return nil
}

func (t *traveller) Observe(ctx context.Context, _ cluster.Config) (cluster.HostFacts, error) {
	end, _ := ctx.Deadline()
	t.within = time.Until(end)
	return cluster.HostFacts{Reached: cluster.Is(cluster.HostInfo{})}, nil
}

// TestTheWayThereIsNoLook: what the way of salvor itself to a new machine takes is not
// taken from the look, unless it gets stuck.
func TestTheWayThereIsNoLook(t *testing.T) { synctest.Test(t, testTheWayThereIsNoLook) }

func testTheWayThereIsNoLook(t *testing.T) {
	look := func(m *traveller, budget time.Duration) cluster.HostFacts {
		return Gather(t.Context(), cluster.Config{}, []Reached{{Host: cluster.Host{Name: "new"}, Asker: m}}, time.Now(), budget, HashNone).Hosts[0]
	}
	far := &traveller{takes: 5 * time.Second, moves: true}
	if f := look(far, 3*time.Second); !f.Reached.OK || far.within < time.Second {
		t.Errorf("after a long way %s are left to look: %s", far.within, f.Reached.Why)
	}
	stuck, began := &traveller{takes: time.Minute}, time.Now()
	if f := look(stuck, time.Second); f.Reached.OK || time.Since(began) > uploadStallLimit+5*time.Second {
		t.Errorf("a way that leads nowhere took %s: %+v", time.Since(began), f.Reached)
	}
	ctx, cancel := withObservationTimeout(t.Context(), 50*time.Millisecond, nil)
	defer cancel()
	child, end := context.WithTimeout(ctx, time.Hour)
	defer end()
	<-child.Done()
	if !errors.Is(child.Err(), context.DeadlineExceeded) || !errors.Is(context.Cause(child), context.DeadlineExceeded) {
		t.Errorf("it ends with %v, %v", child.Err(), context.Cause(child))
	}
}
