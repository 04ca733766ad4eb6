package observe

import (
	"context"

	"github.com/salvor-project/salvor/internal/cluster"
)

// DBHasher is an Asker that can hash the db of a stopped member at its newest revision.
type DBHasher interface {
	HashDB(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.HashKV], error)
}

// compareStoppedHashes compares each member that failed etcd's corruption check with the serving
// members, if those differ from each other. The result shows which of them is damaged.
func compareStoppedHashes(ctx context.Context, cfg cluster.Config, hosts []Reached, f *cluster.Facts) {
	if !servingHashesDiffer(f) {
		return
	}
	each(f, func(host int, stopped *cluster.MemberFacts) {
		hasher, ok := hosts[host].Asker.(DBHasher)
		if !ok || !stoppedByCorruptionCheck(f, stopped) {
			return
		}
		stopped.HashComparison = &cluster.HashComparison{}
		if db, err := hasher.HashDB(ctx, cfg, stopped.Name); err == nil && db.OK {
			*stopped.HashComparison = compareWithServing(ctx, hosts, f, db.Value)
		}
	})
}

func compareWithServing(ctx context.Context, hosts []Reached, f *cluster.Facts, db cluster.HashKV) (c cluster.HashComparison) {
	each(f, func(host int, m *cluster.MemberFacts) {
		if !m.Live.Value.CommonHash.OK {
			return
		}
		switch h, err := hosts[host].Asker.HashAt(ctx, f.Config, m.Name, db.Revision); {
		case err != nil || h.CompactRevision != db.CompactRevision: // not comparable
		case h.Hash == db.Hash:
			c.Same = append(c.Same, m.Name)
		default:
			c.Different = append(c.Different, m.Name)
		}
	})
	return c
}

func servingHashesDiffer(f *cluster.Facts) (differ bool) {
	byCompaction := map[int64]uint32{}
	each(f, func(_ int, m *cluster.MemberFacts) {
		if h := m.Live.Value.CommonHash; h.OK {
			other, seen := byCompaction[h.Value.CompactRevision]
			differ = differ || seen && other != h.Value.Hash
			byCompaction[h.Value.CompactRevision] = h.Value.Hash
		}
	})
	return differ
}

func stoppedByCorruptionCheck(f *cluster.Facts, facts *cluster.MemberFacts) bool {
	m, _ := f.Config.Member(facts.Name)
	return !facts.Live.OK && f.FailedCorruptionCheck(m)
}

func anyStoppedByCorruptionCheck(f *cluster.Facts) (found bool) {
	each(f, func(_ int, m *cluster.MemberFacts) { found = found || stoppedByCorruptionCheck(f, m) })
	return found
}
