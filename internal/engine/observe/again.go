package observe

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// againRounds bounds how often logs are read again.
const againRounds = 3

// readAgain reads the logs once more that lack what another member knows, where they are
// so many that their disks would count as put back in time. An etcd that ends and is
// started over and over was perhaps read while it was down, and the others only after it
// had gone on with them. What was committed before the second reading is in it.
func readAgain(ctx context.Context, cfg cluster.Config, hosts []Reached, f *cluster.Facts) {
	for range againRounds {
		short := lagging(*f)
		if end, ok := ctx.Deadline(); len(short) <= len(cfg.Members)/2 || ctx.Err() != nil || ok && time.Until(end) < settleLeast {
			return
		}
		var wg sync.WaitGroup
		var mu sync.Mutex
		grown := false
		each(f, func(host int, m *cluster.MemberFacts) {
			if !short[m.Name] || hosts[host].Asker == nil {
				return
			}
			wg.Go(func() {
				later, err := hosts[host].Asker.Glance(ctx, cfg, m.Name)
				if err != nil || !later.Value.Log.OK || !later.Value.DB.OK || sameLog(later.Value.Log.Value, m.Disk.Value.Log.Value) {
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

func sameLog(a, b cluster.Log) bool {
	return a.Term == b.Term && a.Commit == b.Commit && a.LastIndex == b.LastIndex && a.LastTerm == b.LastTerm
}

// lagging names the members whose logs lack an entry that another one of the same
// cluster knows as committed, or a term; none while one serves.
func lagging(f cluster.Facts) map[string]bool {
	type end struct{ index, term uint64 }
	furthest := map[cluster.ID]end{}
	known := func(m cluster.MemberFacts) bool {
		return m.Disk.OK && m.Disk.Value.ClusterID.OK && m.Disk.Value.Log.OK
	}
	serves := false
	each(&f, func(_ int, m *cluster.MemberFacts) {
		serves = serves || serving(m.Live)
		if d := m.Disk.Value; known(*m) {
			e := furthest[d.ClusterID.Value]
			furthest[d.ClusterID.Value] = end{max(e.index, d.Log.Value.Commit, d.DB.Value.ConsistentIndex, m.Live.Value.Index), max(e.term, d.Log.Value.LastTerm)}
		}
	})
	short := map[string]bool{}
	each(&f, func(_ int, m *cluster.MemberFacts) {
		if !serves && known(*m) && !slices.ContainsFunc(m.Disk.Value.Damage, func(x cluster.Damage) bool { return x.Kind != cluster.DamageTornTail }) {
			log, e := m.Disk.Value.Log.Value, furthest[m.Disk.Value.ClusterID.Value]
			if log.LastIndex < e.index || log.Term < e.term {
				short[m.Name] = true
			}
		}
	})
	return short
}
