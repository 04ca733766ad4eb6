package observe

import (
	"cmp"
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/datadir"
)

// relatedMost is how many snapshots are held against a log: each is read once more.
const relatedMost = 2

// relateAll holds snapshots against the logs of the members that do not serve, in a part of the time that is left.
func relateAll(ctx context.Context, cfg cluster.Config, f cluster.HostFacts) {
	ctx, cancel := partOf(ctx, 2)
	defer cancel()
	for _, facts := range f.Members {
		if m, _ := cfg.Member(facts.Name); !serving(facts.Live) {
			relate(ctx, m, facts.Disk.Value, f.Snapshots)
		}
	}
}

// relate notes in the snapshots whether they are of the life of a member's log, where that
// may decide: one that goes further than the log, or one that could stand in for a broken db.
func relate(ctx context.Context, m cluster.Member, disk cluster.DataDir, all []cluster.SnapshotFacts) {
	if !disk.Log.OK {
		return
	}
	from := disk.Log.Value.LastIndex + 1
	if (!disk.DB.OK || len(disk.Damage) > 0) && !disk.Log.Value.FromBirth {
		from = disk.Log.Value.FirstIndex
	}
	var asked []int
	for i, s := range all {
		if s.DB.OK && s.Trailer == cluster.TrailerGood && len(s.Damage) == 0 && s.DB.Value.ConsistentIndex >= from {
			asked = append(asked, i)
		}
	}
	if len(asked) == 0 {
		return
	}
	slices.SortStableFunc(asked, func(a, b int) int { return cmp.Compare(all[b].DB.Value.Revision, all[a].DB.Value.Revision) })
	var files []cluster.SnapshotFacts
	for _, i := range asked[:min(len(asked), relatedMost)] {
		files = append(files, all[i])
	}
	for n, same := range gently(ctx, nil, func() []bool { return datadir.OfOneLife(ctx, m.WAL(), files) }) {
		if s := &all[asked[n]]; same {
			s.OfLogs = append(slices.Clone(s.OfLogs), m.Name)
		}
	}
}
