package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a damaged db, and for a db and a WAL that do not match.
const (
	DBDamaged         Code = "etcd-db-damaged"
	DBTruncated       Code = "etcd-db-truncated"
	SnapDBMissing     Code = "etcd-snap-db-missing"
	DBBehindLog       Code = "etcd-db-behind-snapshot"
	WALOfOtherHistory Code = "etcd-log-of-other-life"
	OldMembers        Code = "etcd-db-lists-old-members"
	WALBehindDB       Code = "etcd-wal-behind-db"
)

// dbRules detects a damaged db, and a db and a WAL that do not match.
func dbRules() []rule {
	return []rule{
		{
			code: DBDamaged, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageDB, cluster.DamageFreeList), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         text{"db is damaged", "db 损坏"},
			finding: text{
				"{subject}: the db is damaged: {file}: {what}. Do not defragment it, and do not delete it.",
				"{subject}：db 已损坏：{file}：{what}。不要对它做 defrag，也不要删除它。",
			},
			repair: text{
				"Run `salvor recover`. If there is a quorum, it replaces the member. Otherwise it replays this member's WAL on another member's db. If there is no such db, use `--source` to recover the pages that are still readable.",
				"执行 `salvor recover`。quorum 还在时替换该成员；不在时，把它的 WAL 重放到另一成员的 db 上；如果没有这样的 db，可用 `--source` 采用仍可读的页。",
			},
			wrong: text{
				"Defragmenting it; deleting the member directory of a single-node cluster.",
				"对它做 defrag；在单节点集群上删除 member 目录。",
			},
			messages:   []string{"freepages: failed to get all reachable pages", "assertion failed: Page expected to be", "invalid freelist page", "failed to open database … invalid database", "mvcc: range cannot find rev"},
			references: []string{"etcd-io/bbolt#335", "etcd-io/bbolt#446", "etcd-io/bbolt#705", "kubernetes/kubernetes#88574"},
		},
		{
			code: DBTruncated, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageDBTruncated), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         text{"db file is truncated", "db 文件被截断"},
			finding: text{
				"{subject}: the db file is shorter than the size recorded in it: {file}: {what}. etcd and etcdutl crash on it with SIGBUS.",
				"{subject}：db 文件比其自身记录的长度短：{file}：{what}。etcd 和 etcdutl 打开它会因 SIGBUS 崩溃。",
			},
			repair: text{
				"Run `salvor recover`, as for a damaged db. Then find the cause, such as an interrupted copy or a full disk.",
				"与 db 损坏相同：执行 `salvor recover`。然后查明原因：拷贝中断，或磁盘写满。",
			},
			wrong: text{
				"Running etcdutl on the only copy.",
				"在唯一的副本上运行 etcdutl。",
			},
			messages: []string{"unexpected fault address", "SIGBUS"},
		},
		{
			code: SnapDBMissing, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{FilesDeleted},
			find:   findDamage(cluster.DamageDBMissing), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         text{"db is missing", "缺少 db"},
			finding: text{
				"{subject}: the data dir has no db: {what}. etcd cannot start from the WAL alone.",
				"{subject}：数据目录中没有 db：{what}。只有 WAL，etcd 无法启动。",
			},
			repair: text{
				"Run `salvor recover`. If there is a quorum, it replaces the member. Otherwise it replays this member's WAL on another member's db.",
				"执行 `salvor recover`。quorum 还在时替换该成员；不在时，把它的 WAL 重放到另一成员的 db 上。",
			},
			wrong: text{
				"Moving the snap directory away so that etcd replays everything: that works only if the WAL goes back to the first entry, and etcd 3.7 panics.",
				"移走 snap 目录，想让 etcd 全部重放：只有 WAL 从头开始完整时才行；3.7 会 panic。",
			},
			messages:   []string{"failed to recover v3 backend from snapshot", "failed to find database snapshot file", "snap: snapshot file doesn't exist"},
			references: []string{"etcd-io/etcd#11949", "etcd-io/etcd#12237", "rancher/rancher#35248"},
		},
		{
			code: DBBehindLog, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{SnapDBMissing, DBDamaged, DBTruncated},
			find:   findDBBehind, params: []string{"index", "snapshot"},
			title: text{"db is older than its WAL", "db 比 WAL 旧"},
			finding: text{
				"{subject}: the db ends at index {index}, but the WAL starts after index {snapshot}. The entries between them are missing.",
				"{subject}：db 止于 index {index}，而 WAL 从 {snapshot} 之后开始：中间的记录缺失。",
			},
			repair: text{
				"`salvor recover` replaces the member, or replays its WAL on another member's db.",
				"`salvor recover` 会替换该成员，或把它的 WAL 重放到另一成员的 db 上。",
			},
			wrong: text{
				"Putting an old db in place.",
				"放一个旧的 db 进去。",
			},
			messages: []string{"failed to recover v3 backend from snapshot"},
		},
		{
			code: WALOfOtherHistory, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageOtherLog), params: []string{"file", "offset", "what"},
			title: text{"db and WAL do not belong together", "db 与 WAL 不匹配"},
			finding: text{
				"{subject}: {what}. A restore or a copy replaced only one of the two (etcdutl needs --wal-dir if the WAL has its own directory). Do not start the member: etcd would replay one history onto the data of another.",
				"{subject}：{what}。恢复或拷贝时只替换了其中一个：WAL 使用独立目录时，etcdutl 需要加 --wal-dir。不要启动它：etcd 会把一段历史的写入重放到另一段历史的数据上。",
			},
			repair: text{
				"Decide which of the two is correct, but keep both. With a quorum, or with another intact member, `salvor recover` replaces this one.",
				"先确定以哪一个为准，两者都保留。quorum 还在，或另有完好的成员时，`salvor recover` 会替换它。",
			},
			wrong: text{
				"Starting it to see whether it works.",
				"启动它试试看。",
			},
			messages:   []string{"failed to recover v3 backend from snapshot"},
			references: []string{"etcd-io/etcd#9109", "etcd-io/etcd#9021"},
		},
		{
			code: OldMembers, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageOldMembers), params: []string{"file", "offset", "what"},
			title: text{"db lists the members from before the restore", "db 中是恢复之前的成员列表"},
			finding: text{
				"{subject}: {what}. An etcd on this data runs but never elects a leader. The data itself is intact.",
				"{subject}：{what}。用这份数据，etcd 能运行，但永远选不出 leader。数据本身完好。",
			},
			repair: text{
				"`salvor recover` rebuilds the data dir from its own data. Or restore the snapshot again with the etcdutl that matches the running etcd version.",
				"`salvor recover` 会用它自身的数据重建数据目录；也可以用与运行版本一致的 etcdutl 重新恢复快照。",
			},
			wrong: text{
				"Restarting it, or restoring again with the same old etcdctl.",
				"反复重启，或再次用同一个旧版 etcdctl 恢复。",
			},
			messages:   []string{"failed to find remote peer in cluster"},
			versions:   "restored by etcdctl 3.4, started by etcd ≥3.6",
			references: []string{"sandervanvugt/cka#34"},
		},
		{
			code: WALBehindDB, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{WALMissing, WALDamaged},
			find:   findDamage(cluster.DamageBehind), params: []string{"file", "offset", "what"},
			title: text{"WAL ends before its db", "WAL 比 db 旧"},
			finding: text{
				"{subject}: {what}. This does not happen to a healthy member: the WAL was removed or replaced. Do not start the member: it may hang, or lose new writes silently.",
				"{subject}：{what}。正常的成员不会这样：有人删除或替换过 WAL。不要启动它：它可能卡住，也可能悄无声息地丢掉新的写入。",
			},
			repair: text{
				"Stop the member and put the correct WAL back. If it is lost, `salvor recover` replaces the member. Without a quorum, use `--source` to recover the data in its db.",
				"先停止它。放回正确的 WAL。如果没有，执行 `salvor recover` 替换该成员；quorum 已丢失时，可用 `--source` 采用它的 db 中的数据。",
			},
			wrong: text{
				"Waiting until it catches up by itself: until then every acknowledged write is lost.",
				"等它自己追上：在那之前，每一个已确认的写入都会丢失。",
			},
			messages: []string{"etcdserver: request timed out", "failed to publish local member"},
		},
	}
}

// findDBBehind finds dbs that end before the snapshot record at which their WAL starts.
func findDBBehind(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		d := m.Facts.Disk
		ci, snap := d.Value.DB.Value.ConsistentIndex, d.Value.Log.Value.SnapshotIndex
		if d.OK && d.Value.State == cluster.DirData && m.DBOlderThanWAL() && !m.HasMismatchedWAL() {
			out = append(out, occurrenceOf(m.Config.Name, []any{ci, snap},
				i18n.Textf("%s: consistent index %d, newest snapshot record in the WAL at index %d", m.Config.DB(), ci, snap)))
		}
	}
	return out
}
