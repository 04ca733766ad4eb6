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
			title: text{"Disks were reverted to an earlier state", "成员磁盘回退到了旧状态"},
			finding: text{
				"The disks of {members} are in an earlier state: {witness} knows that entry {entry} was committed, but too few WALs still have it or know its term. The disks were restored from volume or VM snapshots, or lost writes that they had confirmed. If the members were started together, they would lose acknowledged writes and hold different data from then on.",
				"{members} 的磁盘处于较早的状态：{witness} 知道 entry {entry} 已提交，但仍有这条记录（或知道其 term）的 WAL 不足 quorum。原因是磁盘从卷快照或虚拟机快照回滚过，或丢失了已确认落盘的写入。如果直接一起启动，成员会忘掉已确认的写入，此后各成员的数据也不再一致。",
			},
			repair: text{
				"Keep all of them stopped. `salvor recover` rebuilds the members from the disk that has the most writes.",
				"让它们全部保持停止。`salvor recover` 会用数据最全的磁盘重建各成员。",
			},
			wrong: text{
				"Starting the members because each disk looks intact by itself; rolling the last disk back, too, so that they match.",
				"看到每块磁盘单独都完好就启动成员；把剩下的那块磁盘也回滚，想让它们一致。",
			},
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
