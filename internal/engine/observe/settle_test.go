package observe

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// localAsker queries the local host, as rpc.Host does. It calls after, if set, once it has observed.
type localAsker struct {
	host  string
	after func()
	asked *atomic.Int32
}

func (h localAsker) Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error) {
	f := local.Observe(ctx, cfg, h.host, "test")
	f.Node = cluster.NodeFacts{}
	if h.after != nil {
		h.after()
	}
	return f, nil
}

func (h localAsker) Changes(context.Context, cluster.Config, []int64) (map[string][]cluster.Changes, error) {
	return nil, nil
}

func (h localAsker) HashAt(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error) {
	m, _ := cfg.Member(member)
	c, err := etcd.Dial(ctx, m.ClientURLs, cfg.Client)
	if err != nil {
		return cluster.HashKV{}, err
	}
	defer c.Close()
	return c.HashKV(ctx, revision)
}

func (h localAsker) Live(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.LiveMember], error) {
	h.asked.Add(1)
	m, _ := cfg.Member(member)
	return etcd.Live(ctx, m, cfg.Client), nil
}

func (h localAsker) Glance(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.DataDir], error) {
	m, _ := cfg.Member(member)
	return cluster.From(datadir.QuickInspect(ctx, m.DataDir, m.WALDir)), nil
}

// TestIntegrationTransientFailureIsNotReported checks that a member that briefly does not respond or has no leader,
// and a WAL that grows between two reads, are not failures. A lasting problem is still found.
func TestIntegrationTransientFailureIsNotReported(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		before, between func(*threeMembers)
		want            diagnose.Scenario
	}{
		"an etcd froze briefly":       {func(c *threeMembers) { c.freeze(2) }, func(c *threeMembers) { c.thaw(2) }, diagnose.Healthy},
		"there was no leader briefly": {func(c *threeMembers) { c.freeze(0); c.freeze(1) }, func(c *threeMembers) { c.thaw(0); c.thaw(1) }, diagnose.Healthy},
		"an etcd stays frozen":        {func(c *threeMembers) { c.freeze(2) }, func(*threeMembers) {}, diagnose.Stopped},
		"nothing":                     {func(*threeMembers) {}, func(*threeMembers) {}, diagnose.Healthy},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newThreeMembers(t)
			c.ready()
			x.before(c)
			d, asked := c.diagnosed(func() { x.between(c) })
			if d.Scenario != x.want {
				t.Errorf("%s %s: %v", d.Scenario, d.Level, d.Findings)
			}
			if name == "nothing" && asked > 0 {
				t.Errorf("a healthy cluster was queried %d more times, want 0", asked)
			}
		})
	}
}

// diagnosed observes all hosts, and calls between once all of them have answered.
func (c *threeMembers) diagnosed(between func()) (diagnose.Diagnosis, int32) {
	c.t.Helper()
	var asked, seen atomic.Int32
	var hosts []Target
	for _, h := range c.cfg.Hosts {
		hosts = append(hosts, Target{Host: h, Asker: localAsker{h.Name, func() {
			if seen.Add(1) == int32(len(c.cfg.Hosts)) {
				between()
			}
		}, &asked}})
	}
	f := Gather(context.Background(), c.cfg, hosts, time.Now(), 40*time.Second, HashSmall)
	return diagnose.Diagnose(f), asked.Load()
}

// TestUndecidable checks when an overloaded host gets extra rounds. m1 has no leader, and m3 is unreachable.
func TestUndecidable(t *testing.T) {
	for name, x := range map[string]struct {
		w    *stories.World
		more bool
	}{
		"m2 runs too":         {stories.Serving().NoQuorum("m1", "m2").Unreached("m3"), true},
		"m2 is stopped":       {stories.Serving().Dead("m2").NoQuorum("m1").Unreached("m3"), false},
		"m3 is declared gone": {stories.Serving().Dead("m2").NoQuorum("m1").Unreached("m3").GivenUp("m3"), true},
		"m1 serves at all":    {stories.Serving().Unreached("m2", "m3"), true},
	} {
		if isUndecidable(x.w.Facts.Config, x.w.Facts) == x.more {
			t.Errorf("%s: extra rounds = %v, want %v", name, !x.more, x.more)
		}
	}
}

func TestRestoredMemberFarBehindIsAskedAgain(t *testing.T) {
	for _, c := range []struct {
		restored, otherIndex uint64
		want                 bool
	}{{3, 50_000, true}, {3, 130, false}, {0, 50_000, false}} {
		w := stories.Serving()
		w.Member("m1").Disk.Value.Log.Value.Restored = c.restored
		w.Member("m2").Disk.Value.Log.Value.Commit, w.Member("m2").Live.Value.Index = c.otherIndex, c.otherIndex
		if _, got := reasonsToRetry(w.Facts.Config, w.Facts); got != c.want {
			t.Errorf("%+v: asked again: %t", c, got)
		}
	}
}

func TestIntegrationIdentityThatTimedOutIsAskedAgain(t *testing.T) {
	t.Parallel()
	c := newThreeMembers(t)
	c.ready()
	timedOut := cluster.WithReason(cluster.ReasonSilent, cluster.From("", context.DeadlineExceeded))
	for name, x := range map[string]struct {
		uids [3]cluster.Known[string]
		want bool
	}{
		"every read timed out":       {[3]cluster.Known[string]{timedOut, timedOut, timedOut}, true},
		"one member answered":        {[3]cluster.Known[string]{timedOut, timedOut, cluster.Is("")}, false},
		"the namespace is encrypted": {[3]cluster.Known[string]{}, false},
	} {
		var asked atomic.Int32
		var hosts []Target
		var f cluster.Facts
		for i, m := range c.cfg.Members {
			live := cluster.Is(cluster.LiveMember{Index: 1, Linearizable: cluster.Is(true), KubeSystemUID: x.uids[i]})
			hosts = append(hosts, Target{Asker: localAsker{m.Host, nil, &asked}})
			f.Hosts = append(f.Hosts, cluster.HostFacts{Name: m.Host, Members: []cluster.MemberFacts{{Name: m.Name, Live: live}}})
		}
		settle(t.Context(), c.cfg, hosts, &f)
		if got := asked.Load() > 0; got != x.want {
			t.Errorf("%s: asked again is %t, want %t", name, got, x.want)
		}
	}
}
