package observe

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// Asker asks one host; package remote's Host is one. Where has none for a host
// that cannot be reached, and says why.
type Asker interface {
	Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error)
	Changes(ctx context.Context, cfg cluster.Config, since []int64) (map[string][]cluster.Changes, error)
	HashAt(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error)
	// Live asks a member what it says of itself now.
	Live(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.LiveMember], error)
	// Glance looks at a member's files again, without reading all of them.
	Glance(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.DataDir], error)
}

// Reacher is an Asker of which the way to the host can be opened before it is
// asked: one that cannot counts as reached.
type Reacher interface {
	Reach(ctx context.Context) error
}

// Reached is a host of the configuration with the way to ask it, or the reason
// why it cannot be asked.
type Reached struct {
	Host  cluster.Host
	Asker Asker
	Err   error
}

// Gather asks all hosts at the same time. A host that does not answer within
// the budget is an unreached one. What salvor's own way to a new machine takes is not
// part of it. Members are asked for hashes as far as
// wanted.
func Gather(ctx context.Context, cfg cluster.Config, hosts []Reached, now time.Time, budget time.Duration, wanted Hashes) cluster.Facts {
	look, cancel := withBudget(ctx, budget, hosts)
	defer cancel()
	ctx = look
	f := cluster.Facts{Format: cluster.FactsFormat, At: now.Round(0), Config: cfg, Hosts: make([]cluster.HostFacts, len(hosts))}
	p := newPatience(len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { f.Hosts[i] = ask(ctx, cfg, h, p) })
	}
	wg.Wait()
	settle(ctx, cfg, hosts, &f)
	readAgain(ctx, cfg, hosts, &f)
	var more sync.WaitGroup
	more.Go(func() { compare(ctx, cfg, hosts, &f) })
	more.Go(func() { hashes(ctx, cfg, hosts, &f, wanted) })
	more.Wait()
	compareStoppedHashes(ctx, cfg, hosts, &f)
	return f
}

func ask(ctx context.Context, cfg cluster.Config, h Reached, p *patience) cluster.HostFacts {
	err := h.Err
	if err == nil {
		err = p.reach(ctx, h.Asker)
	} else {
		p.failed()
	}
	if err == nil {
		defer p.answered()
		var f cluster.HostFacts
		asked := time.Now()
		if f, err = h.Asker.Observe(ctx, cfg); err == nil {
			f.Asked, f.Answered = asked.UTC(), time.Now().UTC()
			return f
		}
	}
	return cluster.HostFacts{Name: h.Host.Name, Reached: cluster.Unknown[cluster.HostInfo]("%v", err)}
}

// compare asks every host what its members hold above the revision of each
// snapshot, so that the loss of a restore can be counted in objects.
func compare(ctx context.Context, cfg cluster.Config, hosts []Reached, f *cluster.Facts) {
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
				return // then the loss stays unknown in objects
			}
			for j := range f.Hosts[i].Members {
				m := &f.Hosts[i].Members[j]
				m.Changes = changes[m.Name]
			}
		})
	}
	wg.Wait()
}

// tell adds to a changed object what helps to make it good: which version ran, and when
// it was written.
func tell(o *cluster.ChangedObject, value []byte) {
	if said, err := kube.Decode(o.Key, value); err == nil {
		o.Written, o.Images = said.Written, kube.Images(value)
		if o.Written.IsZero() {
			o.Written = said.Created
		}
	}
}

// each visits the facts of every member of a reached host.
func each(f *cluster.Facts, visit func(host int, m *cluster.MemberFacts)) {
	for i := range f.Hosts {
		for j := range f.Hosts[i].Members {
			visit(i, &f.Hosts[i].Members[j])
		}
	}
}

// comparedMost is how many snapshots are held against what the members have: a
// member reads its db for each.
const comparedMost = 8

// snapshotRevisions are those of the newest snapshots that could be restored.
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
	return out[max(0, len(out)-comparedMost):]
}

// Changes counts, for each member of this host whose db can be read, what lies
// above each revision.
func Changes(ctx context.Context, cfg cluster.Config, host string, since []int64) map[string][]cluster.Changes {
	out := map[string][]cluster.Changes{}
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		for _, rev := range since {
			if c, err := datadir.ChangesSince(ctx, m.DB(), rev, datadir.Naming{Routine: kube.Routine, Tell: tell}); err == nil {
				out[m.Name] = append(out[m.Name], c)
			}
		}
	}
	return out
}
