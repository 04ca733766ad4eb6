package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// HashGroups returns a revision at which the members' hashes differ, and the member names by hash, or
// nil. It compares each member's newest hash, and the one at the lowest revision, which writes do not change.
func HashGroups(v view.Cluster) (revision int64, byHash map[uint32][]string) {
	type hashPoint struct{ rev, compact int64 }
	groupsAt := map[hashPoint]map[uint32][]string{}
	var order []hashPoint
	addHash := func(name string, k cluster.Known[cluster.HashKV]) {
		hash, known := k.Get()
		if !known {
			return
		}
		p := hashPoint{hash.Revision, hash.CompactRevision}
		if groupsAt[p] == nil {
			groupsAt[p] = map[uint32][]string{}
			order = append(order, p)
		}
		if names := groupsAt[p][hash.Hash]; !slices.Contains(names, name) {
			groupsAt[p][hash.Hash] = append(names, name)
		}
	}
	for _, m := range v.Members {
		if live, responds := m.Facts.Live.Get(); responds && v.SameLineage(m) {
			addHash(m.Config.Name, live.HashKV)
			addHash(m.Config.Name, live.CommonHash)
		}
	}
	for _, k := range order {
		if len(groupsAt[k]) > 1 {
			return k.rev, groupsAt[k] // one differing revision is enough
		}
	}
	return 0, nil
}
