package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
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
			find: findUnfit(ownedByOther), params: []string{"owner"},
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
			find: findUnfit(restoredBesideOthers), params: []string{"other"}, rate: rateRestoredBeside,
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
			find: findUnfit(binaryTooNew), params: []string{"versions"},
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

// unfit is why a member must not be started on its intact data dir. It is zero if the member may be.
type unfit struct {
	reason unfitReason
	// detail is the other member's name, or the two versions.
	detail   string
	evidence i18n.Text
}

// unfitReason classifies why a data dir is unfit for its member.
type unfitReason int

// The reasons why a data dir is unfit.
const (
	fit unfitReason = iota
	ownedByOther
	restoredBesideOthers
	binaryTooNew
)

func findUnfit(reason unfitReason) func(view) []occurrence {
	return func(v view) []occurrence {
		var out []occurrence
		for _, m := range v.members {
			if m.unfit.reason == reason {
				out = append(out, occurrence{m.cfg.Name, []any{m.unfit.detail}, []i18n.Text{m.unfit.evidence}})
			}
		}
		return out
	}
}

// markUnfit marks the members that must not be started on their data dir as damaged. They then do
// not count toward a quorum and are replaced, but their data can still be salvaged.
func (v *view) markUnfit() {
	for i, m := range v.members {
		notServing := m.state == StateStopped || m.state == StateStuck || m.state == StateNoQuorum
		if !v.sameLineage(m) || !m.facts.Disk.OK || !notServing {
			continue
		}
		for _, u := range []unfit{v.usesOthersDataDir(m), v.restoredBeside(m), v.tooNew(m)} {
			if u.reason != fit && v.members[i].unfit.reason == fit {
				v.members[i].unfit, v.members[i].state = u, StateDamaged
			}
		}
	}
}

// usesOthersDataDir checks whether a member has another member's data dir. It reports nothing if a
// serving member has this member's ID, because replacing this member would remove that one.
func (v view) usesOthersDataDir(m memberView) unfit {
	id, all := memberID(m), v.facts.Config.Members
	own, listed := cluster.FindEntry(v.list, m.cfg, id, all)
	if listed && slices.ContainsFunc(v.inState(StateServing), func(o memberView) bool { return memberID(o).Value == own.ID }) {
		return unfit{}
	}
	for _, e := range v.list {
		if owner := cluster.OtherOwner(e, m.cfg, all); id.OK && e.ID == id.Value && owner != "" {
			return unfit{ownedByOther, owner, i18n.Textf("%s has the member ID %s, which the member list assigns to %s", m.cfg.DataDir, e.ID, owner)}
		}
	}
	return unfit{}
}

// justRestored reports whether a member was restored and has not appended any entry since.
func justRestored(m memberView) bool {
	d := m.facts.Disk
	return d.OK && d.Value.DB.OK && d.Value.Log.OK && d.Value.Log.Value.Restored > 0 && d.Value.Log.Value.LastIndex == d.Value.Log.Value.Restored
}

// revisionBump is what a restore by Salvor adds to the revision. Such a restore also uses a new token.
const revisionBump = 1_000_000_000

// restoredBeside checks whether a member was restored while another has a WAL that starts at the first
// entry. Raft treats their initial membership entries as identical, and sends the restored member the
// rest. That is correct only if both started from the same snapshot, which a manual restore does not
// record.
func (v view) restoredBeside(m memberView) unfit {
	if !justRestored(m) {
		return unfit{}
	}
	d := m.facts.Disk.Value
	for _, o := range v.members {
		log := o.facts.Disk.Value.Log.Value
		together := log.Restored > 0 && d.DB.Value.CompactRevision >= revisionBump
		if v.sameLineage(o) && log.FirstIndex == 1 && committedUpTo(o) > d.Log.Value.Restored && !together && !contradicts(m, o) {
			return unfit{restoredBesideOthers, o.cfg.Name, i18n.Textf("the WAL of %s ends with a restore at revision %d; the WAL of %s has entries 1 to %d",
				m.cfg.Name, d.DB.Value.Revision, o.cfg.Name, log.LastIndex)}
		}
	}
	return unfit{}
}

// rateRestoredBeside is only possible if the other member was restored too.
func rateRestoredBeside(v view, s occurrence) (Confidence, []i18n.Text) {
	for _, o := range v.members {
		if o.cfg.Name == s.args[0] && o.facts.Disk.Value.Log.Value.Restored > 0 {
			return Possible, []i18n.Text{i18n.Textf("%s was restored too, and it is unknown from which snapshot; joining again is safe either way", o.cfg.Name)}
		}
	}
	return Certain, nil
}

// tooNew checks whether a member's etcd binary is too new for its data. That is so if it skips a minor
// version and has crashed, or if it is 3.7 with the WAL of 3.4, whose v2 requests it cannot read.
// While a quorum serves, nothing is reported, because the binary must be changed instead.
func (v view) tooNew(m memberView) unfit {
	dataVersion, binaryVersion := m.facts.Disk.Value.DB.Value.ClusterVersion, m.facts.Process.Value.Version
	data, known := parseVersion(dataVersion)
	binary, binaryKnown := parseVersion(binaryVersion)
	if v.quorumServing || m.state != StateStopped || !known || !binaryKnown || data[1] < 4 || binary[1] < data[1]+2 {
		return unfit{}
	}
	h, _ := v.facts.Host(m.cfg.Host)
	died := slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool {
		return l.Member == m.cfg.Name && l.Fatal != "" && len(l.Signs.Value) == 0
	})
	if !died && (data[1] > 4 || binary[1] < 7) {
		return unfit{}
	}
	return unfit{binaryTooNew, dataVersion + " → " + binaryVersion, i18n.Textf("%s has cluster version %s, but the binary is etcd %s", m.cfg.DB(), dataVersion, binaryVersion)}
}
