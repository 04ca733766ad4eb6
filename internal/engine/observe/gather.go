package observe

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/timelimit"
)

// Asker queries one host. It is implemented by rpc.Host.
type Asker interface {
	Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error)
	Changes(ctx context.Context, cfg cluster.Config, since []int64) (map[string][]cluster.Changes, error)
	HashAt(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error)
	// Live returns a member's current status.
	Live(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.LiveMember], error)
	// Glance inspects a member's files again, without reading them in full.
	Glance(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.DataDir], error)
}

// Reacher is an Asker that can connect to its host before the first query. An Asker that does not
// implement it counts as connected.
type Reacher interface {
	Reach(ctx context.Context) error
}

// Uploader is an Asker that may first have to upload the salvor binary to its host, or wait for an
// upload that something else has started.
type Uploader interface {
	Travels() (moved int64, travels bool)
}

// Target is a configured host with the Asker that queries it, or the error that prevents that.
type Target struct {
	Host  cluster.Host
	Asker Asker
	Err   error
}

// Gather observes all hosts concurrently. A host that does not respond within budget is reported as
// unreachable. Time spent uploading the binary to a new host does not count. wanted selects when the
// members are asked for hashes. earlier has the facts of other hosts, which may show that etcd is down.
func Gather(ctx context.Context, cfg cluster.Config, hosts []Target, now time.Time, budget time.Duration, wanted Hashes, earlier ...cluster.HostFacts) cluster.Facts {
	ctx, cancel := timelimit.WithTimeout(ctx, budget)
	defer cancel()
	f := cluster.Facts{Format: cluster.FactsFormat, At: now.Round(0), Config: cfg, Hosts: make([]cluster.HostFacts, len(hosts))}
	tracker, outage := newConnectTracker(len(hosts)), newOutageWatch(cfg)
	for _, h := range earlier {
		outage.add(h)
	}
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { f.Hosts[i] = observeHost(ctx, cfg, h, tracker, outage) })
	}
	wg.Wait()
	settle(ctx, cfg, hosts, &f)
	rereadLaggingWALs(ctx, cfg, hosts, &f)
	var queries sync.WaitGroup
	queries.Go(func() { countChanges(ctx, cfg, hosts, &f) })
	queries.Go(func() { collectHashes(ctx, cfg, hosts, &f, wanted) })
	queries.Wait()
	compareStoppedHashes(ctx, cfg, hosts, &f)
	return f
}

// observeHost connects to a host and returns its facts. On failure, Reached is unknown and gives the reason.
func observeHost(ctx context.Context, cfg cluster.Config, h Target, tracker *connectTracker, outage *outageWatch) cluster.HostFacts {
	err := h.Err
	if err == nil {
		done := func() {}
		if u, ok := h.Asker.(Uploader); ok {
			done = timelimit.Excuse(ctx, u.Travels)
		}
		err = tracker.reach(ctx, h.Asker)
		done()
	} else {
		tracker.failed()
	}
	if err == nil {
		defer tracker.answered()
		var f cluster.HostFacts
		asked := time.Now()
		if f, err = outage.observe(ctx, cfg, h.Asker); err == nil {
			f.Asked, f.Answered = asked.UTC(), time.Now().UTC()
			return f
		}
	}
	return cluster.HostFacts{Name: h.Host.Name, Reached: cluster.Unknown[cluster.HostInfo]("%v", err)}
}

// countChanges asks each host which changes its members have beyond the revision of each snapshot,
// so that the loss from a restore can be stated in objects.
func countChanges(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts) {
	revisions := snapshotRevisions(*f)
	if len(revisions) == 0 {
		return
	}
	var wg sync.WaitGroup
	for i, h := range hosts {
		if h.Asker == nil || !f.Hosts[i].Reached.OK {
			continue
		}
		wg.Go(func() {
			changes, err := h.Asker.Changes(ctx, cfg, revisions)
			if err != nil {
				return // the number of lost objects stays unknown
			}
			for j := range f.Hosts[i].Members {
				m := &f.Hosts[i].Members[j]
				m.Changes = changes[m.Name]
			}
		})
	}
	wg.Wait()
}

// eachMember calls visit with the facts of every member on a reachable host.
func eachMember(f *cluster.Facts, visit func(host int, m *cluster.MemberFacts)) {
	for i := range f.Hosts {
		for j := range f.Hosts[i].Members {
			visit(i, &f.Hosts[i].Members[j])
		}
	}
}

// maxComparedSnapshots limits how many snapshots are compared with the members' data, because each
// comparison reads the member's db.
const maxComparedSnapshots = 8

// snapshotRevisions returns the revisions of the newest restorable snapshots.
func snapshotRevisions(f cluster.Facts) []int64 {
	var out []int64
	for _, h := range f.Hosts {
		for _, s := range h.Snapshots {
			if s.DB.OK && s.ReadWhole() {
				out = append(out, s.DB.Value.Revision)
			}
		}
	}
	slices.Sort(out)
	out = slices.Compact(out)
	return out[max(0, len(out)-maxComparedSnapshots):]
}
