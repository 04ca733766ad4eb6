package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a damaged WAL.
const (
	WALMissing  Code = "etcd-wal-missing"
	WALDamaged  Code = "etcd-wal-damaged"
	WALTornTail Code = "etcd-wal-torn-tail"
)

// walRules detects a damaged or missing WAL.
func walRules() []rule {
	return []rule{
		{
			code: WALMissing, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirUnmounted, FilesDeleted},
			find:   findDamage(cluster.DamageWALMissing), params: []string{"file", "offset", "what"},
			title: text{"WAL is missing, in whole or in part", "WAL 全部或部分缺失"},
			finding: text{
				"{subject}: the write-ahead log is missing, in whole or in part: {what}. It was deleted or moved. Do not start etcd on this data dir.",
				"{subject}：WAL 全部或部分缺失：{what}。有人删除或移走了它。不要在这个数据目录上启动 etcd。",
			},
			repair: text{
				"If the WAL was only moved, put it back. If not, `salvor recover` replaces the member. Without a quorum, use `--source` to recover the data in its db.",
				"如果 WAL 只是被移走，放回即可。否则执行 `salvor recover` 替换该成员；quorum 已丢失时，可用 `--source` 采用它的 db 中的数据。",
			},
			wrong: text{
				"Starting it: etcd 3.4 starts and loses every write until its index has caught up, and newer versions hang.",
				"启动它：etcd 3.4 能启动，但在 index 追上之前会丢掉所有写入；较新的版本会卡住。",
			},
			messages: []string{"failed to publish local member to cluster through raft", "etcdserver: request timed out"},
		},
		{
			code: WALDamaged, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageWAL), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         text{"WAL is damaged", "WAL 损坏"},
			finding: text{
				"{subject}: the write-ahead log is damaged before its end: {file}: {what}. etcd does not start with it. Do not delete WAL files: acknowledged writes would disappear silently.",
				"{subject}：WAL 中间有损坏：{file}：{what}。etcd 无法用它启动。不要删除 WAL 文件：已确认的写入会悄无声息地消失。",
			},
			repair: text{
				"Run `salvor recover`. If there is a quorum, it replaces the member. Otherwise it uses what the WAL and the db still hold. The db usually has the writes from before the damage.",
				"执行 `salvor recover`。quorum 还在时替换该成员；不在时，用 WAL 和 db 中尚存的内容恢复，损坏处之前的写入 db 里通常都有。",
			},
			wrong: text{
				"Deleting the damaged file or the whole WAL: acknowledged writes disappear, and newer versions of etcd hang. \"discovery failed\" in the log has nothing to do with discovery.",
				"删除损坏的文件或整个 WAL：已确认的写入会消失，较新版本的 etcd 会一直卡住。日志里的 discovery failed 与服务发现无关。",
			},
			messages:   []string{"walpb: crc mismatch", "wal: max entry size limit exceeded", "discovery failed", "conflicting metadata found"},
			versions:   "etcd 3.3.21: false alarm after a WAL purge (etcd#11918)",
			references: []string{"etcd-io/etcd#11488", "etcd-io/etcd#12487", "etcd-io/etcd#5664"},
		},
		{
			code: WALTornTail, severity: Info, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageTornTail), params: []string{"file", "offset", "what"},
			title: text{"Last WAL record is incomplete", "WAL 最后一条记录不完整"},
			finding: text{
				"{subject}: the last record of {file} is incomplete, as after a power cut. That write was never acknowledged; etcd repairs this itself when it starts.",
				"{subject}：{file} 的最后一条记录不完整，通常由断电造成。这条写入从未被确认，etcd 启动时会自行修复。",
			},
			repair: text{
				"Start the member: etcd truncates the record by itself. Versions before 3.5.7 do not, so truncate a copy of the file after its last complete record.",
				"启动成员即可：etcd 会自己截掉这条记录。3.5.7 之前的版本不会：需在副本上把文件截到最后一条完整记录。",
			},
			wrong: text{
				"Deleting WAL files because of it.",
				"为此删除 WAL 文件。",
			},
			messages:   []string{"repaired WAL", "unexpected EOF"},
			versions:   "etcd ≥3.5.7, 3.6, 3.7; 3.4 and ≤3.5.6 do not repair it",
			references: []string{"etcd-io/etcd#15069"},
		},
	}
}

// findDamage returns a detector for members with the given kinds of damage.
func findDamage(kinds ...cluster.DamageKind) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []occurrence
		for _, m := range v.Members {
			if !m.Facts.Disk.OK || m.Facts.Disk.Value.State != cluster.DirData || m.HasOnlyBlankDB() {
				continue
			}
			if s, ok := damageOf(m, kinds); ok {
				out = append(out, s)
			}
		}
		return out
	}
}

// damageOf returns the occurrence for a member's damage of the given kinds, if it has any.
func damageOf(m view.Member, kinds []cluster.DamageKind) (occurrence, bool) {
	s := occurrence{subject: m.Config.Name}
	for _, d := range m.Facts.Disk.Value.Damage {
		if !slices.Contains(kinds, d.Kind) {
			continue
		}
		where := i18n.Verbatim(d.File)
		if d.Offset >= 0 {
			where = i18n.Textf("%s at offset %d", d.File, d.Offset)
		}
		s.evidence = append(s.evidence, i18n.Join([]i18n.Text{where, d.Explain()}, ": "))
		if len(s.args) == 0 {
			s.args = []any{d.File, d.Offset, d.Explain()}
		}
	}
	return s, len(s.evidence) > 0
}
