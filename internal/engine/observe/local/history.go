package local

import (
	"cmp"
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
)

// maxHistoryComparisons limits how many snapshots are compared with a WAL, because each is read again.
const maxHistoryComparisons = 2

// compareAllHistories compares snapshots with the WALs of the members that are not serving. It uses at
// most half of the remaining time.
func compareAllHistories(ctx context.Context, cfg cluster.Config, f cluster.HostFacts) {
	ctx, cancel := probe.WithFractionOfTime(ctx, 2)
	defer cancel()
	for _, facts := range f.Members {
		if m, _ := cfg.Member(facts.Name); !probe.Serving(facts.Live) {
			compareHistories(ctx, m, facts.Disk.Value, f.Snapshots)
		}
	}
}

// compareHistories compares a member's WAL with the snapshots that could change the choice of a source.
func compareHistories(ctx context.Context, m cluster.Member, disk cluster.DataDir, snapshots []cluster.SnapshotFacts) {
	if !disk.Log.OK {
		return
	}
	var indices []int
	for i, s := range snapshots {
		if s.DB.OK && s.Trailer == cluster.TrailerGood && len(s.Damage) == 0 && worthComparing(s.DB.Value, disk) {
			indices = append(indices, i)
		}
	}
	if len(indices) == 0 {
		return
	}
	slices.SortStableFunc(indices, func(a, b int) int { return cmp.Compare(snapshots[b].DB.Value.Revision, snapshots[a].DB.Value.Revision) })
	var files []cluster.SnapshotFacts
	for _, i := range indices[:min(len(indices), maxHistoryComparisons)] {
		files = append(files, snapshots[i])
	}
	timedOut := slices.Repeat([]cluster.Known[datadir.Relation]{probe.TimedOut[datadir.Relation]()}, len(files))
	relations := probe.AtLowPriority(ctx, timedOut, func() []cluster.Known[datadir.Relation] { return opener.CompareHistories(ctx, m.WAL(), files) })
	for n, relation := range relations {
		s := &snapshots[indices[n]]
		if !relation.OK {
			s.Uncompared = relation.Explain()
		}
		switch relation.Value {
		case datadir.SameHistory:
			s.SameHistoryAs = append(slices.Clone(s.SameHistoryAs), m.Name)
		case datadir.Forked:
			s.ForkedFromLogs = append(slices.Clone(s.ForkedFromLogs), m.Name)
		case datadir.Undecided:
		}
	}
}

// worthComparing reports whether a snapshot goes further than a member's WAL, could replace its
// damaged db, or may have forked from it. Members whose disks were reverted hold an election, and
// can reach the snapshot's term again. To spare most outages the cost of reading the snapshot,
// a fork is looked for only while the WAL still has that election.
func worthComparing(snapshot cluster.DB, disk cluster.DataDir) bool {
	log := disk.Log.Value
	further := snapshot.ConsistentIndex > log.LastIndex
	replacesDB := (!disk.DB.OK || len(disk.Damage) > 0) && !log.FromBootstrap && snapshot.ConsistentIndex >= log.FirstIndex
	mayHaveForked := log.Restored == 0 && log.TermAt(snapshot.ConsistentIndex) == snapshot.Term && log.TermAt(log.FirstIndex) < snapshot.Term
	return further || replacesDB || mayHaveForked
}
