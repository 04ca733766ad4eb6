package observe

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)

// maxRereads limits how many times the WALs are read again.
const maxRereads = 3

// rereadLaggingWALs rereads the WALs that lack entries known to another member, if a majority lags and
// would be diagnosed as reverted disks. The lag can be an artifact: a crash-looping etcd may have been
// read while it was down, and the others only after it had made progress with them. The second read
// includes everything that was committed before it.
func rereadLaggingWALs(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts) {
	for range maxRereads {
		short := lagging(*f)
		if end, ok := ctx.Deadline(); len(short) <= len(cfg.Members)/2 || ctx.Err() != nil || ok && time.Until(end) < minRetryTime {
			return
		}
		var wg sync.WaitGroup
		var mu sync.Mutex
		grown := false
		eachMember(f, func(host int, m *cluster.MemberFacts) {
			if !short[m.Name] || hosts[host].Asker == nil {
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

// lagging returns the members whose WAL lacks a committed entry or a term that another member of the
// same cluster has. It returns none while any member is serving.
func lagging(f cluster.Facts) map[string]bool {
	type end struct{ index, term uint64 }
	furthest := map[cluster.ID]end{}
	known := func(m cluster.MemberFacts) bool {
		return m.Disk.OK && m.Disk.Value.ClusterID.OK && m.Disk.Value.Log.OK
	}
	serves := false
	eachMember(&f, func(_ int, m *cluster.MemberFacts) {
		serves = serves || probe.Serving(m.Live)
		if d := m.Disk.Value; known(*m) {
			e := furthest[d.ClusterID.Value]
			furthest[d.ClusterID.Value] = end{max(e.index, d.Log.Value.Commit, d.DB.Value.ConsistentIndex, m.Live.Value.Index), max(e.term, d.Log.Value.LastTerm)}
		}
	})
	short := map[string]bool{}
	eachMember(&f, func(_ int, m *cluster.MemberFacts) {
		if !serves && known(*m) && !slices.ContainsFunc(m.Disk.Value.Damage, func(x cluster.Damage) bool { return x.Kind != cluster.DamageTornTail }) {
			log, e := m.Disk.Value.Log.Value, furthest[m.Disk.Value.ClusterID.Value]
			if log.LastIndex < e.index || log.Term < e.term {
				short[m.Name] = true
			}
		}
	})
	return short
}
