package observe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// caller is a host that takes some time to reach, and some more to answer.
type caller struct{ reach, takes time.Duration }

func (c caller) Reach(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(c.reach):
		return nil
	}
}

func (c caller) Observe(ctx context.Context, _ cluster.Config) (cluster.HostFacts, error) {
	select {
	case <-ctx.Done():
		return cluster.HostFacts{}, ctx.Err()
	case <-time.After(c.takes):
		return cluster.HostFacts{Reached: cluster.Is(cluster.HostInfo{})}, nil
	}
}

func (caller) Changes(context.Context, cluster.Config, []int64) (map[string][]cluster.Changes, error) {
	return nil, nil
}

func (caller) Live(context.Context, cluster.Config, string) (cluster.Known[cluster.LiveMember], error) {
	return cluster.Known[cluster.LiveMember]{}, errors.New("no member")
}

func (caller) Glance(context.Context, cluster.Config, string) (cluster.Known[cluster.DataDir], error) {
	return cluster.Known[cluster.DataDir]{}, errors.New("no member")
}

func (caller) HashAt(context.Context, cluster.Config, string, int64) (cluster.HashKV, error) {
	return cluster.HashKV{}, errors.New("no member")
}

// TestPatience: a host that accepts connections and says nothing is given up soon
// after all others have answered, and not before. One that is only slower than the
// others is waited for.
func TestPatience(t *testing.T) {
	const budget, quick = 6 * time.Second, time.Millisecond
	silent := caller{reach: time.Hour}
	for name, c := range map[string]struct {
		others []caller
		want   time.Duration
	}{
		"others answered at once":    {[]caller{{reach: quick}, {reach: quick}}, minSilence},
		"another one answers later":  {[]caller{{reach: quick, takes: 3 * time.Second}}, quick + 3*time.Second},
		"all connections are slow":   {[]caller{{reach: 700 * time.Millisecond}}, silenceFactor * 700 * time.Millisecond},
		"one is slow, and not dead":  {[]caller{{reach: quick}, {reach: 1200 * time.Millisecond}}, minSilence},
		"nobody else, until the end": {nil, budget},
	} {
		synctest.Test(t, func(t *testing.T) {
			var hosts []Reached
			for i, o := range append([]caller{silent}, c.others...) {
				hosts = append(hosts, Reached{Host: cluster.Host{Name: fmt.Sprint("host-", i)}, Asker: o})
			}
			began := time.Now()
			f := Gather(t.Context(), cluster.Config{}, hosts, began, budget, HashNone)
			took, reached := time.Since(began), 0
			for _, h := range f.Hosts {
				if h.Reached.OK {
					reached++
				}
			}
			if (took-c.want).Abs() > 100*time.Millisecond || reached != len(c.others) {
				t.Errorf("%s: reached %d hosts in %s, want %d in %s: %v", name, reached, took, len(c.others), c.want, f.Hosts)
			}
			if why := f.Hosts[0].Reached.Why; len(c.others) > 0 && !strings.Contains(why, "all others had answered") {
				t.Errorf("%s: the silent host: %s", name, why)
			}
		})
	}
}

// talker is a caller that has heard from its machine, to which the way is long.
type talker struct{ caller }

func (talker) Spoke() bool { return true }

// TestPatienceWithATalker: salvor travels to one machine for the first time,
// while all others have it already.
func TestPatienceWithATalker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := []Reached{{Asker: caller{reach: time.Millisecond}}, {Asker: talker{caller{reach: minSilence + time.Second}}}}
		f := Gather(t.Context(), cluster.Config{}, hosts, time.Now(), 6*time.Second, HashNone)
		if !f.Hosts[0].Reached.OK || !f.Hosts[1].Reached.OK {
			t.Errorf("given up: %v", f.Hosts)
		}
	})
}
