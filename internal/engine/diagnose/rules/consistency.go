package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for members that hold different data.
const (
	CorruptAlarm Code = "etcd-corrupt-alarm"
	Diverged     Code = "etcd-members-diverged"
)

// consistencyRules detects members that hold different data.
func consistencyRules() []rule {
	return []rule{
		{
			code: CorruptAlarm, severity: Critical, needs: []Need{NeedAlarms, NeedHealth},
			find: findAlarm("CORRUPT"), params: []string{"members"},
			title: text{"CORRUPT alarm", "CORRUPT 告警"},
			finding: text{
				"etcd rejects writes because of a CORRUPT alarm on member {members} (0 means that no majority agrees). The members hold different data. Do not disarm the alarm before you know which member is wrong.",
				"etcd 拒绝写入：成员 {members} 触发 CORRUPT 告警（0 表示没有形成多数一致）。各成员的数据不一致。在查明哪个成员有误之前，不要解除告警。",
			},
			repair: text{
				"Compare the members' hashes at one revision, replace the member that differs from the majority, then disarm the alarm.",
				"在同一 revision 上比较各成员的哈希，替换与多数不一致的成员，再解除告警。",
			},
			wrong: text{
				"Disarming the alarm to unblock writes: etcd then serves wrong data.",
				"为了恢复写入先解除告警：此后提供的就是错误的数据。",
			},
			messages: []string{"etcdserver: corrupt cluster", "found data inconsistency with peers", "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}"},
		},
		{
			code: Diverged, severity: Critical, needs: []Need{NeedHash},
			find: findDiverged, params: []string{"revision", "groups"},
			title: text{"Members hold different data", "各成员数据不一致"},
			finding: text{
				"The members hold different data at revision {revision} ({groups}). What a client reads depends on the member that it connects to, and there may be no alarm.",
				"各成员在 revision {revision} 上的数据不一致（{groups}）。客户端读到什么，取决于请求落到哪个成员，而且不一定有告警。",
			},
			repair: text{
				"Decide which data to keep. `salvor diagnose` recommends the majority's data if the members share one raft log, and otherwise the copy with the most changes by users. To choose yourself, run `salvor restore survivor:MEMBER`. To keep a deliberate restore, name a restored member. Upgrade etcd if its version has a known inconsistency bug.",
				"确定以哪一份数据为准；各成员的 raft 日志一致时，`salvor diagnose` 推荐多数成员的数据，否则推荐用户变更最多的那一份。如要自行选择，请运行 `salvor restore survivor:MEMBER`。如果此前的恢复是有意的，请指定一个已恢复的成员。如果是该版本 etcd 的已知缺陷，请升级。",
			},
			wrong: text{
				"Relying on \"healthy\" and an empty alarm list: neither compares data.",
				"看到 healthy、没有告警就放心：两者都不比较数据。",
			},
			references: []string{"etcd-io/etcd#13766", "etcd-io/etcd#14139"},
		},
	}
}

// findDiverged finds members whose hashes differ at the same revision and compaction, or
// whose revisions cannot come from one log. etcd raises no alarm for either by default.
func findDiverged(v view.Cluster) []occurrence {
	revision, byHash := history.HashGroups(v)
	if len(byHash) == 0 {
		return findOutOfStep(v)
	}
	var groups []i18n.Text
	for h, ms := range byHash {
		groups = append(groups, i18n.Textf("%s: hash %d at revision %d", strings.Join(ms, ", "), h, revision))
	}
	slices.SortFunc(groups, compareTexts)
	return []occurrence{occurrenceOf("etcd", []any{revision, i18n.Join(groups, "; ")}, groups...)}
}

// findOutOfStep compares the members' revisions, applied indexes and logs. It needs
// no hash, so it also works where the data is too large to be hashed.
func findOutOfStep(v view.Cluster) []occurrence {
	members := v.InState(cluster.StateServing)
	if !history.AnyOutOfStep(members) && !history.PartlyRestored(v, members) {
		return nil
	}
	var highest int64
	var positions []i18n.Text
	for _, m := range members {
		live := m.Facts.Live.Value
		highest = max(highest, live.Revision)
		positions = append(positions, i18n.Textf("%s: revision %d at raft index %d", m.Config.Name, live.Revision, live.AppliedIndex))
	}
	return []occurrence{occurrenceOf("etcd", []any{highest, i18n.Join(positions, "; ")}, positions...)}
}
