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

// slowHost takes some time to connect, and some more to answer.
type slowHost struct{ reach, takes time.Duration }

func (c slowHost) Reach(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(c.reach):
		return nil
	}
}

func (c slowHost) Observe(ctx context.Context, _ cluster.Config) (cluster.HostFacts, error) {
	select {
	case <-ctx.Done():
		return cluster.HostFacts{}, ctx.Err()
	case <-time.After(c.takes):
		return cluster.HostFacts{Reached: cluster.Is(cluster.HostInfo{})}, nil
	}
}

func (slowHost) Changes(context.Context, cluster.Config, []int64) (map[string][]cluster.Changes, error) {
	return nil, nil
}

func (slowHost) Live(context.Context, cluster.Config, string) (cluster.Known[cluster.LiveMember], error) {
	return cluster.Known[cluster.LiveMember]{}, errors.New("no member")
}

func (slowHost) Glance(context.Context, cluster.Config, string) (cluster.Known[cluster.DataDir], error) {
	return cluster.Known[cluster.DataDir]{}, errors.New("no member")
}

func (slowHost) HashAt(context.Context, cluster.Config, string, int64) (cluster.HashKV, error) {
	return cluster.HashKV{}, errors.New("no member")
}

// TestSilentHostIsAbandoned checks that a host that accepts connections but never responds is abandoned
// soon after all others have answered, and not before. A host that is merely slower is waited for.
func TestSilentHostIsAbandoned(t *testing.T) {
	const budget, quick = 6 * time.Second, time.Millisecond
	silent := slowHost{reach: time.Hour}
	for name, c := range map[string]struct {
		others []slowHost
		want   time.Duration
	}{
		"others answered at once":   {[]slowHost{{reach: quick}, {reach: quick}}, minSilence},
		"another one answers later": {[]slowHost{{reach: quick, takes: 3 * time.Second}}, quick + 3*time.Second},
		"all connections are slow":  {[]slowHost{{reach: 700 * time.Millisecond}}, silenceFactor * 700 * time.Millisecond},
		"one is slow, and not dead": {[]slowHost{{reach: quick}, {reach: 1200 * time.Millisecond}}, minSilence},
		"no other host":             {nil, budget},
	} {
		synctest.Test(t, func(t *testing.T) {
			var hosts []Target
			for i, o := range append([]slowHost{silent}, c.others...) {
				hosts = append(hosts, Target{Host: cluster.Host{Name: fmt.Sprint("host-", i)}, Asker: o})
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
			if why := f.Hosts[0].Reached.Why; len(c.others) > 0 && !strings.Contains(why, "all other hosts had responded") {
				t.Errorf("%s: the silent host: %s", name, why)
			}
		})
	}
}

// respondingHost is a slowHost that has already sent some data.
type respondingHost struct{ slowHost }

func (respondingHost) Spoke() bool { return true }

// TestRespondingHostIsNotAbandoned covers a host that is still receiving the binary, while all others
// already have it.
func TestRespondingHostIsNotAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := []Target{{Asker: slowHost{reach: time.Millisecond}}, {Asker: respondingHost{slowHost{reach: minSilence + time.Second}}}}
		f := Gather(t.Context(), cluster.Config{}, hosts, time.Now(), 6*time.Second, HashNone)
		if !f.Hosts[0].Reached.OK || !f.Hosts[1].Reached.OK {
			t.Errorf("a host was abandoned: %v", f.Hosts)
		}
	})
}
