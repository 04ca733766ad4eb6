package observe

import (
	"context"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)

const maxRereads = 3

// rereadLaggingWALs rereads the WALs that lack entries known to another member, if a majority lags and
// would be diagnosed as reverted disks. The lag can be an artifact: a crash-looping etcd may have been
// read while it was down, and the others only after it had made progress with them. The second read
// includes everything that was committed before it.
func rereadLaggingWALs(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts) {
	for range maxRereads {
		behind := laggingMembers(*f)
		if len(behind) <= len(cfg.Members)/2 || !hasTimeToRetry(ctx) {
			return
		}
		var wg sync.WaitGroup
		var mu sync.Mutex
		grown := false
		eachMember(f, func(host int, m *cluster.MemberFacts) {
			if !behind[m.Name] || hosts[host].Asker == nil {
				return
			}
			wg.Go(func() {
				later, err := hosts[host].Asker.Glance(ctx, cfg, m.Name)
				if err != nil || !later.Value.Log.OK || !later.Value.DB.OK || sameWAL(later.Value.Log.Value, m.Disk.Value.Log.Value) {
					return
				}
				d := &m.Disk.Value
				d.Log, d.DB, d.Received, d.Damage, d.Modified = later.Value.Log, later.Value.DB, later.Value.Received, later.Value.Damage, later.Value.Modified
				mu.Lock()
				defer mu.Unlock()
				grown = true
			})
		})
		wg.Wait()
		if !grown {
			return
		}
	}
}

func sameWAL(a, b cluster.Log) bool {
	return a.Term == b.Term && a.Commit == b.Commit && a.LastIndex == b.LastIndex && a.LastTerm == b.LastTerm
}

// laggingMembers returns the members whose WAL lacks a committed entry or a term that another member of the
// same cluster has. It returns none while any member is serving.
func laggingMembers(f cluster.Facts) map[string]bool {
	type end struct{ index, term uint64 }
	furthest := map[cluster.ID]end{}
	hasWAL := func(m cluster.MemberFacts) bool {
		return m.Disk.OK && m.Disk.Value.ClusterID.OK && m.Disk.Value.Log.OK
	}
	anyServing := false
	eachMember(&f, func(_ int, m *cluster.MemberFacts) {
		anyServing = anyServing || probe.Serving(m.Live)
		if d := m.Disk.Value; hasWAL(*m) {
			e := furthest[d.ClusterID.Value]
			furthest[d.ClusterID.Value] = end{max(e.index, d.Log.Value.Commit, d.DB.Value.ConsistentIndex, m.Live.Value.Index), max(e.term, d.Log.Value.LastTerm)}
		}
	})
	behind := map[string]bool{}
	eachMember(&f, func(_ int, m *cluster.MemberFacts) {
		damaged := slices.ContainsFunc(m.Disk.Value.Damage, func(x cluster.Damage) bool { return x.Kind != cluster.DamageTornTail })
		if !anyServing && hasWAL(*m) && !damaged {
			log, e := m.Disk.Value.Log.Value, furthest[m.Disk.Value.ClusterID.Value]
			if log.LastIndex < e.index || log.Term < e.term {
				behind[m.Name] = true
			}
		}
	})
	return behind
}
