package observe

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/timelimit"
)

// uploadingHost is a host whose upload takes some time, and either makes progress or stalls.
type uploadingHost struct {
	slowHost
	takes     time.Duration
	moves     bool
	moved     atomic.Int64
	uploading atomic.Bool
	within    time.Duration
}

func (t *uploadingHost) Travels() (int64, bool) { return t.moved.Load(), t.uploading.Load() }

func (t *uploadingHost) Reach(ctx context.Context) error {
	t.uploading.Store(true)
	defer t.uploading.Store(false)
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

func (t *uploadingHost) Observe(ctx context.Context, _ cluster.Config) (cluster.HostFacts, error) {
	end, _ := ctx.Deadline()
	t.within = time.Until(end)
	return cluster.HostFacts{Reached: cluster.Is(cluster.HostInfo{})}, nil
}

// TestUploadDoesNotCountAgainstTimeout checks that uploading the binary does not use up the
// observation's time, unless the upload stalls.
func TestUploadDoesNotCountAgainstTimeout(t *testing.T) {
	synctest.Test(t, testUploadDoesNotCountAgainstTimeout)
}

func testUploadDoesNotCountAgainstTimeout(t *testing.T) {
	look := func(m *uploadingHost, budget time.Duration) cluster.HostFacts {
		return Gather(t.Context(), cluster.Config{}, []Target{{Host: cluster.Host{Name: "new"}, Asker: m}}, time.Now(), budget, HashNone).Hosts[0]
	}
	far := &uploadingHost{takes: 5 * time.Second, moves: true}
	if f := look(far, 3*time.Second); !f.Reached.OK || far.within < time.Second {
		t.Errorf("after a long upload, %s remain, want at least 1s: %s", far.within, f.Reached.Why)
	}
	stuck, began := &uploadingHost{takes: time.Minute}, time.Now()
	if f := look(stuck, time.Second); f.Reached.OK || time.Since(began) > timelimit.StallLimit+5*time.Second {
		t.Errorf("a stalled upload was abandoned only after %s: %+v", time.Since(began), f.Reached)
	}
}
