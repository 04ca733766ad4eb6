package diagnose

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of data that has gone two ways.
const (
	HistoryRewound     Code = "etcd-history-rewound"
	OtherLife          Code = "etcd-data-left-behind"
	SameIDOtherHistory Code = "etcd-same-id-other-history"
)

// historyRules are data that has gone two ways.
func historyRules() []rule {
	return []rule{
		{
			code: HistoryRewound, severity: Critical, needs: []Need{NeedDB, NeedLive, NeedSnapshots},
			find: findRewound, gives: []string{"cluster", "revision", "who", "seen"},
			title: text{"Newer data than this cluster's exists", "存在比该集群更新的数据"},
			finding: text{
				"There are two histories: cluster {cluster} has revisions up to {revision}, but {who} has seen {seen}. The cluster was bootstrapped again or restored from old data. You decide which history counts.",
				"存在两段历史：集群 {cluster} 最高到 revision {revision}，而 {who} 见过 {seen}。该集群曾被重新引导，或由旧数据恢复。以哪一段为准，需要由你决定。",
			},
			repair: text{
				"Decide before anything is written, and keep a copy of both; `salvor snapshot diff` compares them. Choose with `salvor restore SOURCE`, named as `salvor diagnose` lists it.",
				"在有新的写入之前做决定，两份都留副本；`salvor snapshot diff` 可以对比。用 `salvor restore 来源` 指定，名称见 `salvor diagnose`。",
			},
			wrong: text{
				"Letting both run.",
				"让两边同时运行。",
			},
		},
		{
			code: OtherLife, severity: Critical, needs: []Need{NeedDB, NeedLog},
			find: findOtherLife, gives: []string{"revision"},
			title: text{"The cluster was begun anew, and its old data was left behind", "集群被重新建立，旧数据被留在了一边"},
			finding: text{
				"{subject} holds data of another history of this cluster, up to revision {revision}. The cluster was begun empty or restored by hand, and may lack those writes whatever its own revision is.",
				"{subject} 保存着该集群另一段历史的数据，到 revision {revision} 为止。集群是从空数据启动或手工恢复的，无论它自己的 revision 多高，都可能缺少这些写入。",
			},
			repair: text{
				"Compare the two (`salvor snapshot diff`), and name the one that counts: `salvor restore SOURCE`. To keep the running cluster instead, move the old files to another directory, and run `salvor backup --new-cluster` if you have a vault.",
				"先对比两份数据（`salvor snapshot diff`），再用 `salvor restore 来源` 指定以哪一份为准。如果要保留正在运行的集群，请把旧文件移到其他目录；如果配置了 vault，再执行 `salvor backup --new-cluster`。",
			},
			wrong: text{
				"Taking the higher revision for the newer data.",
				"把 revision 更高的一份当作更新的数据。",
			},
		},
		{
			code: SameIDOtherHistory, severity: Critical, needs: []Need{NeedLog, NeedLive},
			find: findOtherHistory, gives: []string{"committed", "serving"},
			title: text{"Two histories under one cluster ID", "同一集群 ID 下有两段历史"},
			finding: text{
				"{subject} has committed writes, up to entry {committed}, that the serving members of the same cluster ID do not have: the cluster was restored with its old token, or disks went back to an earlier state. This member must not run: its log could be replayed onto the others.",
				"{subject} 有已提交的写入（到 entry {committed}），而集群 ID 相同、正在服务的成员没有：集群是用旧 token 恢复的，或磁盘回退到了旧状态。该成员不得运行：它的 WAL 可能被重放到其他成员上。",
			},
			repair: text{
				"Stop it if it is running, and compare (`salvor snapshot diff`): it has what the others lost. To continue with the others' data, `salvor recover --source quorum` lets it join again and keeps its data aside.",
				"若它仍在运行，先将其停止，再做对比（`salvor snapshot diff`）：它有其他成员丢失的写入。如果以其他成员的数据为准，`salvor recover --source quorum` 会让它重新加入，并保留它的数据。",
			},
			wrong: text{
				"Starting it to complete the cluster. Every restore needs a new token.",
				"为了凑齐集群而启动它。每次恢复都需要新的 token。",
			},
		},
	}
}

// observationLead is how far a witness may be ahead of a living cluster only
// because it was read a moment later.
const observationLead = 100_000

// findRewound finds that somebody has seen more than the cluster that serves
// (or the best that could be served from disks) holds: it was bootstrapped
// anew, or restored from something old. Then two histories exist, and an
// identity alone cannot tell which one counts.
func findRewound(v view) []sighting {
	own := v.ownRevision()
	if own < 0 {
		return nil
	}
	s := sighting{subject: "etcd"}
	note := func(r int64, who string) {
		s.evidence = append(s.evidence, fmt.Sprintf("%s has seen revision %d, the cluster %s holds up to %d", who, r, v.lineage.Value, own))
		if len(s.args) == 0 {
			s.args = []any{v.lineage.Value, own, who, r}
		}
	}
	for _, m := range v.members {
		if r := revisionOf(m); (v.foreign(m) || v.apart(m)) && r.OK && r.Value > own {
			note(r.Value, m.cfg.Name)
		}
	}
	if v.alive || len(v.sound()) >= v.quorum {
		v.noteOutside(own, note)
	}
	if more, ok := v.bornAnew(own); ok && more.entry == 0 {
		note(more.revision, more.id)
	} else if ok {
		s.evidence = append(s.evidence, fmt.Sprintf("%s has a damaged db and %d committed entries; the cluster %s was started anew beside it", more.id, more.entry, v.lineage.Value))
		if len(s.args) == 0 {
			s.args = []any{v.lineage.Value, own, more.id, fmt.Sprint("entry ", more.entry)}
		}
	}
	if two, ok := v.twoHistories(); ok {
		s.evidence = append(s.evidence, two.why)
		less, more := two.a, two.b
		if revisionOf(less).Value > revisionOf(more).Value {
			less, more = more, less
		}
		if len(s.args) == 0 {
			s.args = []any{v.lineage.Value, revisionOf(less).Value, more.cfg.Name, revisionOf(more).Value}
		}
	}
	for _, pods := range v.podsLostByRestore() {
		s.evidence = append(s.evidence, pods.evidence...)
		if len(s.args) == 0 {
			s.args = []any{v.lineage.Value, own, pods.subject, pods.args[1]}
		}
	}
	if len(s.evidence) == 0 {
		return nil
	}
	return []sighting{s}
}

// ownRevision is the highest revision to which the files or the answer of a member of the
// lineage lead; -1 when nothing tells. Members that one has thrown out by force count
// with their own histories.
func (v view) ownRevision() int64 {
	own := int64(-1)
	for _, m := range v.members {
		if r := revisionOf(m); v.sameLineage(m) && !v.apart(m) && !v.leftWithDB(m) && r.OK {
			own = max(own, r.Value)
		}
	}
	return own
}

// leftWithDB reports whether a member beside a quorum has a db that its log does not lead to.
// It applies nothing, even if it runs, so its db says what the cluster once had.
func (v view) leftWithDB(m memberView) bool { return v.alive && !m.facts.Live.OK && lostItsLog(m) }

// lead is how far somebody outside may be ahead of the members and prove nothing: they
// may have written since they were looked at.
func (v view) lead() int64 {
	if slices.ContainsFunc(v.members, moving) {
		return observationLead
	}
	return 0
}

// noteOutside compares a living cluster, or one that only has to be started, with
// witnesses and snapshots: all its disks may have been put back together. One that has
// to be rebuilt is compared too, but as the loss of its candidates.
func (v view) noteOutside(own int64, note func(int64, string)) {
	lead := v.lead()
	for _, h := range v.facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value > own+lead && w.Revision.Value <= own+maxLead {
				note(w.Revision.Value, w.Path)
			}
		}
		for _, s := range h.Snapshots {
			if (!v.alive || v.facts.AskedLast) && s.DB.OK && !s.Stray && s.DB.Value.Revision > own && s.Trailer == cluster.TrailerGood && v.ofThisCluster(s.DB.Value.Members) {
				note(s.DB.Value.Revision, s.Path)
			}
		}
	}
	for _, m := range v.members {
		r, atRest := revisionOf(m).Value, !moving(m) || v.leftWithDB(m)
		ahead := r > own+lead || r > own && atRest && v.facts.AskedLast
		if ahead && (v.logless(m) || v.leftWithDB(m) && v.sameLineage(m)) {
			note(r, m.cfg.Name)
		}
	}
	if r, where := v.reachedBefore(); r > own {
		note(r, where)
	}
	for _, b := range v.ownBackups() {
		if b.Revision > own+lead || b.Revision > own && later(v.facts.At, b.Created) {
			note(b.Revision, vaultID(b))
		}
	}
}

// findOtherHistory finds stopped or stuck members that have committed entries which the serving
// members lack, under the same cluster ID. That follows a restore with the old token, or an
// election among members with reverted disks. If such a member runs, it can reject the leader's
// entries forever and never finish starting, so a restart does not help.
//
// A longer log alone is evidence only if it cannot have grown since the others answered.
func findOtherHistory(v view) []sighting {
	if !v.alive {
		return nil
	}
	var live uint64
	for _, m := range v.members {
		if v.sameLineage(m) && m.facts.Live.OK {
			live = max(live, m.facts.Live.Value.Index)
		}
	}
	var out []sighting
	for _, m := range v.members {
		d := m.facts.Disk
		mayServe := moving(m) && m.state != StateStuck
		if mayServe || !v.sameLineage(m) || v.apart(m) || !d.OK || !d.Value.Log.OK {
			continue
		}
		commit := d.Value.Log.Value.Commit
		if commit > live && v.facts.AskedLast && !moving(m) {
			out = append(out, sighting{m.cfg.Name, []any{commit, live},
				[]string{fmt.Sprintf("%s has committed index %d; the members that serve are at %d under the same cluster ID", m.cfg.Name, commit, live)}})
			continue
		}
		for _, o := range v.referenceMembers() {
			if why := contradiction(m, o); why != "" {
				out = append(out, sighting{m.cfg.Name, []any{commit, live}, []string{why}})
				break
			}
		}
	}
	return out
}

// referenceMembers returns the members whose WALs represent the serving cluster. One that fails a
// linearizable read may itself be on another history, so it counts only if no WAL was read from a
// member that passes. That can hold back an intact member, which is safer than starting a fork.
func (v view) referenceMembers() []memberView {
	answering := slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return !v.sameLineage(m) || !m.facts.Live.OK })
	if slices.ContainsFunc(answering, func(m memberView) bool { return linearizable(m) && m.facts.Disk.Value.Log.OK }) {
		return slices.DeleteFunc(answering, func(m memberView) bool { return !linearizable(m) })
	}
	return answering
}
