package rules

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for intact data dirs that their member must not be started on.
const (
	DirOfOtherMember Code = "etcd-data-dir-of-other-member"
	RestoredBeside   Code = "etcd-restored-beside-others"
	VersionSkipped   Code = "etcd-version-skipped"
)

// unfitRules detects intact data dirs that their member must not be started on.
func unfitRules() []rule {
	return []rule{
		{
			code: DirOfOtherMember, severity: Critical, needs: []Need{NeedDisk},
			find: findStartBlocker(view.OwnedByOther), params: []string{"owner"},
			title: text{"Member has another member's data dir", "成员用的是另一个成员的数据目录"},
			finding: text{
				"{subject} has the data dir of {owner}: it was copied, or the disks were mixed up. A data dir holds its member's ID, so {subject} cannot join as itself with this one.",
				"{subject} 用的是 {owner} 的数据目录：目录是拷贝来的，或磁盘装错了主机。数据目录里存有成员 ID，{subject} 无法用它以自己的身份加入集群。",
			},
			repair: text{
				"Keep it stopped. `salvor recover` replaces the member, or rebuilds all members from the disk that has the most writes.",
				"让它保持停止。`salvor recover` 会替换该成员，或用数据最全的磁盘重建所有成员。",
			},
			wrong: text{
				"Copying the last data dir to the other hosts to get a quorum.",
				"把仅存的数据目录拷贝到其他主机上来凑 quorum。",
			},
		},
		{
			code: RestoredBeside, severity: Critical, needs: []Need{NeedDisk, NeedLog},
			find: findStartBlocker(view.RestoredBesideOthers), params: []string{"other"}, rate: rateRestoredBeside,
			title: text{"Member was restored from a snapshot that the others may not share", "某个成员从快照恢复，而其他成员未必始于同一快照"},
			finding: text{
				"{subject} was restored from a snapshot under the cluster's own ID, and {other} has continued without it. If it is started, the others' raft log is replayed onto the snapshot. Unless they started from the same snapshot, it holds different data from then on.",
				"{subject} 是从快照恢复的，集群 ID 未变，而 {other} 一直在继续写入。如果启动它，其他成员的 WAL 会被重放到快照之上。除非它们始于同一个快照，否则此后它的数据将与其他成员不一致。",
			},
			repair: text{
				"Keep it stopped. `salvor recover` adds it back with the others' data.",
				"让它保持停止。`salvor recover` 会让它以其他成员的数据重新加入。",
			},
			wrong: text{
				"Repairing a single member with a snapshot.",
				"用快照修复单个成员。",
			},
		},
		{
			code: VersionSkipped, severity: Critical, needs: []Need{NeedDisk, NeedDB, NeedProcess},
			find: findStartBlocker(view.BinaryTooNew), params: []string{"versions"},
			title: text{"etcd was upgraded past a minor version", "etcd 跨次版本升级"},
			finding: text{
				"{subject} cannot start on its data: the upgrade ({versions}) skips a minor version.",
				"{subject} 无法用现有数据启动：这次升级（{versions}）跨越了次版本。",
			},
			repair: text{
				"Put the old etcd back and upgrade one minor version at a time, or let `salvor recover` rebuild the members for the new one.",
				"换回旧版 etcd，逐个次版本升级；或用 `salvor recover` 按新版本重建各成员。",
			},
			wrong: text{
				"Emptying the data dir so that etcd starts.",
				"清空数据目录，好让 etcd 启动。",
			},
			messages: []string{"unmarshal should never fail (proto: cannot parse invalid wire-format data)"},
		},
	}
}

func findStartBlocker(reason view.BlockerReason) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []occurrence
		for _, m := range v.Members {
			if m.StartBlocker.Reason == reason {
				out = append(out, occurrenceOf(m.Config.Name, []any{m.StartBlocker.Detail}, m.StartBlocker.Evidence))
			}
		}
		return out
	}
}

// rateRestoredBeside lowers the confidence if the other member, named by the first arg, was restored too.
func rateRestoredBeside(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	for _, o := range v.Members {
		if o.Config.Name == s.args[0] && o.Facts.Disk.Value.Log.Value.Restored > 0 {
			return Possible, []i18n.Text{i18n.Textf("%s was restored too, and it is unknown from which snapshot; joining again is safe either way", o.Config.Name)}
		}
	}
	return Certain, nil
}
