package etcd_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/wait"
)

func TestLease(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1)[0]
	dial := func() *etcd.Client {
		c, err := etcd.Dial(t.Context(), n.ClientURLs, cluster.TLS{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	// Only the second lease must expire. The others must outlast any pause of this process.
	const key, ttl, long = "/salvor/turn", 4 * time.Second, wait.StallLimit
	a, b := dial(), dial()
	first, err := a.AcquireLease(t.Context(), key, "first", long)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.AcquireLease(t.Context(), key, "second", ttl); !errors.Is(err, etcd.ErrTaken) || !strings.Contains(err.Error(), "first") {
		t.Fatalf("got %v, want ErrTaken with the holder's name", err)
	}
	if until, err := first.Fence(t.Context()); err != nil || time.Until(until) > long || time.Until(until) <= 0 {
		t.Fatalf("Fence = %v, %v; want a future time within the TTL", until, err)
	}
	if err := first.Release(t.Context()); err != nil {
		t.Fatal(err)
	}
	second, err := b.AcquireLease(t.Context(), key, "second", ttl)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := first.Fence(t.Context()); !errors.Is(err, etcd.ErrLost) {
		t.Errorf("got %v, want ErrLost", err)
	}
	// The lease lasts only as long as its holder renews it. Closing the client simulates a stalled
	// holder.
	time.Sleep(2 * ttl)
	if _, err := second.Fence(t.Context()); err != nil {
		t.Errorf("renewed lease: got %v, want it still held", err)
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	var third *etcd.Lease
	for last := range wait.Attempts() {
		if third, err = a.AcquireLease(t.Context(), key, "third", long); err == nil {
			break
		}
		if !errors.Is(err, etcd.ErrTaken) || last {
			t.Fatal(err)
		}
	}
	if _, err := second.Fence(t.Context()); !errors.Is(err, etcd.ErrLost) {
		t.Errorf("got %v, want ErrLost", err)
	}
	if err := third.Release(t.Context()); err != nil {
		t.Fatal(err)
	}
}
