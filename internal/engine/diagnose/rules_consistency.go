package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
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
				"Decide which data to keep. `salvor diagnose` recommends the majority's data if the members share one raft log, and otherwise the copy with the most writes. To choose yourself, run `salvor restore survivor:MEMBER`. To keep a deliberate restore, name a restored member. Upgrade etcd if its version has a known inconsistency bug.",
				"确定以哪一份数据为准；各成员的 raft 日志一致时，`salvor diagnose` 推荐多数成员的数据，否则推荐写入最多的那一份。如要自行选择，请运行 `salvor restore survivor:MEMBER`。如果此前的恢复是有意的，请指定一个已恢复的成员。如果是该版本 etcd 的已知缺陷，请升级。",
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
func findDiverged(v view) []occurrence {
	revision, byHash := v.hashGroups()
	if len(byHash) == 0 {
		return findOutOfStep(v)
	}
	var groups []i18n.Text
	for h, ms := range byHash {
		groups = append(groups, i18n.Textf("%s: hash %d at revision %d", strings.Join(ms, ", "), h, revision))
	}
	slices.SortFunc(groups, compareTexts)
	return []occurrence{{"etcd", []any{revision, i18n.Join(groups, "; ")}, groups}}
}

// findOutOfStep compares the members' revisions, applied indexes and logs. It needs
// no hash, so it also works where the data is too large to be hashed.
func findOutOfStep(v view) []occurrence {
	members := v.inState(StateServing)
	if !anyOutOfStep(members) && !v.partlyRestored(members) {
		return nil
	}
	var highest int64
	var positions []i18n.Text
	for _, m := range members {
		live := m.facts.Live.Value
		highest = max(highest, live.Revision)
		positions = append(positions, i18n.Textf("%s: revision %d at raft index %d", m.cfg.Name, live.Revision, live.AppliedIndex))
	}
	return []occurrence{{"etcd", []any{highest, i18n.Join(positions, "; ")}, positions}}
}

// outvoted reports whether all members serve, and only this one's data differs from the others'.
func (v view) outvoted(m memberView, k Conflicts) bool {
	if len(v.inState(StateServing)) < len(v.members) || k.CorruptAlarm || v.leftOutOfRestore(m) {
		return false
	}
	_, groups := v.hashGroups()
	alone, others := false, 0
	for _, names := range groups {
		if slices.Equal(names, []string{m.cfg.Name}) {
			alone = true
		} else {
			others = len(names)
		}
	}
	// Equal hashes at the lowest revision say nothing about the revisions above it, and
	// members with different logs may be unable to form a quorum once this one is stopped.
	rest := slices.DeleteFunc(v.inState(StateServing), func(o memberView) bool { return o.cfg.Name == m.cfg.Name })
	canReplace := shareOneLog(rest) && !slices.ContainsFunc(rest, hasIncompleteWAL)
	return alone && canReplace && len(groups) == 2 && others >= v.quorum && others == len(v.members)-1
}

// hashGroups groups the members by their hash at a revision where they differ. It compares each
// member's newest hash, and the one at the lowest revision of all, which writes do not change.
func (v view) hashGroups() (revision int64, byHash map[uint32][]string) {
	type at struct{ rev, compact int64 }
	seen := map[at]map[uint32][]string{}
	var order []at
	hashed := func(name string, k cluster.Known[cluster.HashKV]) {
		if !k.OK {
			return
		}
		p := at{k.Value.Revision, k.Value.CompactRevision}
		if seen[p] == nil {
			seen[p] = map[uint32][]string{}
			order = append(order, p)
		}
		for _, n := range seen[p][k.Value.Hash] {
			if n == name {
				return
			}
		}
		seen[p][k.Value.Hash] = append(seen[p][k.Value.Hash], name)
	}
	for _, m := range v.members {
		if v.sameLineage(m) && m.facts.Live.OK {
			hashed(m.cfg.Name, m.facts.Live.Value.HashKV)
			hashed(m.cfg.Name, m.facts.Live.Value.CommonHash)
		}
	}
	for _, k := range order {
		if len(seen[k]) > 1 {
			return k.rev, seen[k] // one differing revision is enough
		}
	}
	return 0, nil
}
