package diagnose

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of data dirs that are whole, and on which their member must not be started.
const (
	DirOfOtherMember Code = "etcd-data-dir-of-other-member"
	RestoredBeside   Code = "etcd-restored-beside-others"
	VersionSkipped   Code = "etcd-version-skipped"
)

// unfitRules are data dirs that are whole, and on which their member must not be started.
func unfitRules() []rule {
	return []rule{
		{
			code: DirOfOtherMember, severity: Critical, needs: []Need{NeedDisk},
			find: findUnfit(DirOfOtherMember), gives: []string{"owner"},
			title: text{"A member has the data dir of another one", "成员用的是另一个成员的数据目录"},
			finding: text{
				"{subject} has the data dir of {owner}: it was copied, or the disks were mixed up. A data dir holds its member's ID, so {subject} cannot take its own place with it.",
				"{subject} 用的是 {owner} 的数据目录：目录是拷贝来的，或磁盘装错了机器。数据目录里存有成员 ID，{subject} 无法用它以自己的身份加入集群。",
			},
			repair: text{
				"Keep it stopped. `salvor recover` replaces the member, or rebuilds all from the disk that has the most.",
				"让它保持停止。`salvor recover` 会替换该成员，或用数据最全的磁盘重建所有成员。",
			},
			wrong: text{
				"Copying the last data dir to the other machines to get a quorum.",
				"把仅存的数据目录拷贝到其他机器上来凑 quorum。",
			},
		},
		{
			code: RestoredBeside, severity: Critical, needs: []Need{NeedDisk, NeedLog},
			find: findUnfit(RestoredBeside), gives: []string{"other"}, rate: rateRestoredBeside,
			title: text{"A member was restored from a snapshot that the others may not have begun with", "某个成员从快照恢复，而其他成员未必始于同一快照"},
			finding: text{
				"{subject} was restored from a snapshot under the cluster's own ID, and {other} has gone on without it. If it is started, the others' log is replayed onto the snapshot. Unless they began with the very same one, it holds different data from then on.",
				"{subject} 是从快照恢复的，集群 ID 未变，而 {other} 一直在继续写入。如果启动它，其他成员的 WAL 会被重放到快照之上。除非它们始于同一个快照，否则此后它的数据将与其他成员不一致。",
			},
			repair: text{
				"Keep it stopped. `salvor recover` lets it join again with the others' data.",
				"让它保持停止。`salvor recover` 会让它以其他成员的数据重新加入。",
			},
			wrong: text{
				"Repairing a single member with a snapshot.",
				"用快照修复单个成员。",
			},
		},
		{
			code: VersionSkipped, severity: Critical, needs: []Need{NeedDisk, NeedDB, NeedProcess},
			find: findUnfit(VersionSkipped), gives: []string{"versions"},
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

// unfit is why a member must not be started on its data dir; the code is empty where it may.
type unfit struct {
	code          Code
	arg, evidence string
}

func findUnfit(code Code) func(view) []sighting {
	return func(v view) []sighting {
		var out []sighting
		for _, m := range v.members {
			if m.unfit.code == code {
				out = append(out, sighting{m.cfg.Name, []any{m.unfit.arg}, []string{m.unfit.evidence}})
			}
		}
		return out
	}
}

// markUnfit has such members count as damaged: they make no quorum and are replaced,
// and what they hold can still be salvaged.
func (v *view) markUnfit() {
	for i, m := range v.members {
		if !v.sameLineage(m) || !m.facts.Disk.OK || m.state != StateStopped && m.state != StateStuck && m.state != StateNoQuorum {
			continue
		}
		for _, u := range []unfit{v.borrowed(m), v.restoredBeside(m), v.tooNew(m)} {
			if u.code != "" && v.members[i].unfit.code == "" {
				v.members[i].unfit, v.members[i].state = u, StateDamaged
			}
		}
	}
}

// borrowed finds the data dir of another member. Where the member's own place is held by
// one that serves, that place cannot be given anew, and nothing is to be replaced.
func (v view) borrowed(m memberView) unfit {
	id, all := memberID(m), v.facts.Config.Members
	own, listed := cluster.FindEntry(v.list, m.cfg, id, all)
	if listed && slices.ContainsFunc(v.with(StateServing), func(o memberView) bool { return memberID(o).Value == own.ID }) {
		return unfit{}
	}
	for _, e := range v.list {
		if owner := cluster.Owner(e, m.cfg, all); id.OK && e.ID == id.Value && owner != "" {
			return unfit{DirOfOtherMember, owner, fmt.Sprintf("%s has the member ID %s, which the member list gives to %s", m.cfg.DataDir, e.ID, owner)}
		}
	}
	return unfit{}
}

// justRestored tells a member that a restore has made and that has taken no entry since.
func justRestored(m memberView) bool {
	d := m.facts.Disk
	return d.OK && d.Value.DB.OK && d.Value.Log.OK && d.Value.Log.Value.Restored > 0 && d.Value.Log.Value.LastIndex == d.Value.Log.Value.Restored
}

// raised is the least revision at which Salvor begins a cluster, which has a token of its own.
const raised = 1_000_000_000

// restoredBeside finds a member that was restored while another has a log from the first
// entry on. Raft takes the entries that add the members for the same, and sends the rest.
// That is right only if both began with the same snapshot, which nothing tells of a restore
// by hand.
func (v view) restoredBeside(m memberView) unfit {
	if !justRestored(m) {
		return unfit{}
	}
	d := m.facts.Disk.Value
	for _, o := range v.members {
		log := o.facts.Disk.Value.Log.Value
		together := log.Restored > 0 && d.DB.Value.CompactRevision >= raised
		if v.sameLineage(o) && log.FirstIndex == 1 && settledUpTo(o) > d.Log.Value.Restored && !together && contradiction(m, o) == "" {
			return unfit{RestoredBeside, o.cfg.Name, fmt.Sprintf("the log of %s ends with a restore at revision %d; that of %s goes from entry 1 to %d",
				m.cfg.Name, d.DB.Value.Revision, o.cfg.Name, log.LastIndex)}
		}
	}
	return unfit{}
}

// rateRestoredBeside doubts where the other member was restored too.
func rateRestoredBeside(v view, s sighting) (Confidence, []string) {
	for _, o := range v.members {
		if o.cfg.Name == s.args[0] && o.facts.Disk.Value.Log.Value.Restored > 0 {
			return Possible, []string{o.cfg.Name + " began with a restore too, and nothing tells any more of which snapshot; to join anew is right either way"}
		}
	}
	return Certain, nil
}

// tooNew finds a program that is too new for the data: one that has died of it, or 3.7 on
// the log of a 3.4, whose requests to the old store it cannot read. Beside a living quorum
// the program is what has to change.
func (v view) tooNew(m memberView) unfit {
	was, is := m.facts.Disk.Value.DB.Value.ClusterVersion, m.facts.Process.Value.Version
	data, known := parseVersion(was)
	program, told := parseVersion(is)
	if v.alive || m.state != StateStopped || !known || !told || data[1] < 4 || program[1] < data[1]+2 {
		return unfit{}
	}
	h, _ := v.facts.Host(m.cfg.Host)
	died := slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool {
		return l.Member == m.cfg.Name && l.Fatal != "" && len(l.Signs.Value) == 0
	})
	if !died && (data[1] > 4 || program[1] < 7) {
		return unfit{}
	}
	return unfit{VersionSkipped, was + " → " + is, fmt.Sprintf("%s is of cluster version %s, the program is etcd %s", m.cfg.DB(), was, is)}
}
