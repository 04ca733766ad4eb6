package rules

import (
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// DiskReverted is the finding code for disks that were reverted to an earlier state.
const DiskReverted Code = "etcd-disk-reverted"

// revertedRules detects disks that were reverted to an earlier state.
func revertedRules() []rule {
	return []rule{
		{
			code: DiskReverted, severity: Critical, needs: []Need{NeedDisk, NeedLog, NeedDB},
			find: findRevertedDisks, params: []string{"members", "entry", "witness"},
			title:      "Disks were reverted to an earlier state",
			finding:    "The disks of {members} are in an earlier state: {witness} knows that entry {entry} was committed, but too few WALs still have it or know its term. The disks were restored from volume or VM snapshots, or lost writes that they had confirmed. If the members were started together, they would lose acknowledged writes and hold different data from then on.",
			repair:     "Keep all of them stopped. `salvor recover` rebuilds the members from the disk that has the most writes.",
			wrong:      "Starting the members because each disk looks intact by itself; rolling the last disk back, too, so that they match.",
			messages:   []string{"tocommit(…) is out of range [lastIndex(…)]. Was the raft log corrupted, truncated, or lost?"},
			references: []string{"etcd-io/etcd#13136", "etcd-io/etcd#13509"},
		},
	}
}

// findRevertedDisks reports the members whose disks were reverted.
func findRevertedDisks(v view.Cluster) []occurrence {
	r := history.FindReverted(v)
	if len(r.Members) == 0 {
		return nil
	}
	return []occurrence{occurrenceOf("etcd", []any{view.Names(r.Members), r.MissingEntry.Index, r.MissingEntry.KnownBy}, r.Evidence...)}
}
