package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Finding codes for data with two histories.
const (
	HistoryRewound     Code = "etcd-history-rewound"
	DataLeftBehind     Code = "etcd-data-left-behind"
	SameIDOtherHistory Code = "etcd-same-id-other-history"
)

// historyRules detects data with two histories.
func historyRules() []rule {
	return []rule{
		{
			code: HistoryRewound, severity: Critical, needs: []Need{NeedDB, NeedLive, NeedSnapshots},
			find: findRewound, params: []string{"cluster", "revision", "who", "seen"},
			title: text{"Data exists that is newer than this cluster's", "存在比该集群更新的数据"},
			finding: text{
				"There are two histories: cluster {cluster} has revisions up to {revision}, but {who} has seen {seen}. The cluster was bootstrapped again or restored from old data. You must choose which history to keep.",
				"存在两段历史：集群 {cluster} 最高到 revision {revision}，而 {who} 见过 {seen}。该集群曾被重新引导，或由旧数据恢复。以哪一段为准，需要由你决定。",
			},
			repair: text{
				"Decide before anything is written, and keep a copy of both; `salvor snapshot diff` compares them. Choose one with `salvor restore SOURCE`, using a source that `salvor diagnose` lists.",
				"在有新的写入之前做决定，两份都留副本；`salvor snapshot diff` 可以对比。用 `salvor restore 来源` 指定，名称见 `salvor diagnose`。",
			},
			wrong: text{
				"Letting both run.",
				"让两边同时运行。",
			},
		},
		{
			code: DataLeftBehind, severity: Critical, needs: []Need{NeedDB, NeedLog},
			find: findDataLeftBehind, params: []string{"revision"},
			title: text{"The cluster was recreated, and its old data was left behind", "集群被重新建立，旧数据被留在了一边"},
			finding: text{
				"{subject} holds data from another history of this cluster, up to revision {revision}. The cluster was started empty or restored by hand, and may lack those writes even if its own revision is higher.",
				"{subject} 保存着该集群另一段历史的数据，到 revision {revision} 为止。集群是从空数据启动或手工恢复的，无论它自己的 revision 多高，都可能缺少这些写入。",
			},
			repair: text{
				"Compare the two (`salvor snapshot diff`), and choose one with `salvor restore SOURCE`. To keep the running cluster instead, move the old files to another directory, and run `salvor backup --new-cluster` if you have a vault.",
				"先对比两份数据（`salvor snapshot diff`），再用 `salvor restore 来源` 指定以哪一份为准。如果要保留正在运行的集群，请把旧文件移到其他目录；如果配置了备份库，再执行 `salvor backup --new-cluster`。",
			},
			wrong: text{
				"Assuming that the higher revision is the newer data.",
				"把 revision 更高的一份当作更新的数据。",
			},
		},
		{
			code: SameIDOtherHistory, severity: Critical, needs: []Need{NeedLog, NeedLive},
			find: findOtherHistory, params: []string{"committed", "serving"},
			title: text{"Two histories under one cluster ID", "同一集群 ID 下有两段历史"},
			finding: text{
				"{subject} has committed writes, up to entry {committed}, that the serving members with the same cluster ID do not have. The cluster was restored with its old token, or disks were reverted to an earlier state. This member must not run: its WAL could be replayed onto the others.",
				"{subject} 有已提交的写入（到 entry {committed}），而集群 ID 相同、正在服务的成员没有：集群是用旧 token 恢复的，或磁盘回退到了旧状态。该成员不得运行：它的 WAL 可能被重放到其他成员上。",
			},
			repair: text{
				"Stop it if it is running, and compare the data (`salvor snapshot diff`), because it has writes that the others lost. To continue with the others' data, `salvor recover --source quorum` moves its data aside and adds it back.",
				"若它仍在运行，先将其停止，再做对比（`salvor snapshot diff`）：它有其他成员丢失的写入。如果以其他成员的数据为准，`salvor recover --source quorum` 会让它重新加入，并保留它的数据。",
			},
			wrong: text{
				"Starting it to complete the cluster. Every restore needs a new token.",
				"为了凑齐集群而启动它。每次恢复都需要新的 token。",
			},
		},
	}
}

// observationLead is how many revisions a witness may be ahead of a running cluster merely because it
// was read slightly later.
const observationLead = 100_000

// findRewound finds evidence of writes that the cluster lacks, whether it is serving or could be
// started from its disks. The cluster was then bootstrapped again or restored from old data. There
// are two histories, and the cluster ID cannot show which one to keep.
func findRewound(v view) []occurrence {
	own := v.ownRevision()
	if own < 0 {
		return nil
	}
	s := occurrence{subject: "etcd"}
	note := func(r int64, who string) {
		s.evidence = append(s.evidence, i18n.Textf("%s has seen revision %d, but cluster %s has only reached %d", who, r, v.lineage.Value, own))
		if len(s.args) == 0 {
			s.args = []any{v.lineage.Value, own, who, r}
		}
	}
	for _, m := range v.members {
		if r := revisionOf(m); (v.foreign(m) || v.excludedByForce(m)) && r.OK && r.Value > own {
			note(r.Value, m.cfg.Name)
		}
	}
	if v.quorumServing || len(v.intactVoters()) >= v.quorum {
		v.noteNewerRevisions(own, note)
	}
	if more, ok := v.dataBeforeRecreation(own); ok && more.entry == 0 {
		note(more.revision, more.id)
	} else if ok {
		s.evidence = append(s.evidence, i18n.Textf("%s has a damaged db and %d committed entries; cluster %s was recreated without it", more.id, more.entry, v.lineage.Value))
		if len(s.args) == 0 {
			s.args = []any{v.lineage.Value, own, more.id, i18n.Textf("entry %d", more.entry)}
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
	return []occurrence{s}
}

// ownRevision returns the highest revision of any member of the lineage, or -1 if it is unknown. It
// leaves out members that were excluded by --force-new-cluster, which have their own history.
func (v view) ownRevision() int64 {
	own := int64(-1)
	for _, m := range v.members {
		if r := revisionOf(m); v.sameLineage(m) && !v.excludedByForce(m) && !v.leftWithDB(m) && r.OK {
			own = max(own, r.Value)
		}
	}
	return own
}

// leftWithDB reports whether a quorum is serving while m has a db that is ahead of its own WAL. Such
// a member applies nothing even if it runs, so its db shows what the cluster once had.
func (v view) leftWithDB(m memberView) bool {
	return v.quorumServing && !m.facts.Live.OK && walBehindDB(m)
}

// toleratedLead returns how far another source may be ahead of the members without proving a loss.
// Running members may have accepted writes since they were observed.
func (v view) toleratedLead() int64 {
	if slices.ContainsFunc(v.members, isRunning) {
		return observationLead
	}
	return 0
}

// noteNewerRevisions calls note for each witness, snapshot or backup that is ahead of revision own.
// It is for a cluster that is serving or only has to be started, because all of its disks may have
// been reverted together. For a cluster that must be rebuilt, the candidates' loss covers this.
func (v view) noteNewerRevisions(own int64, note func(int64, string)) {
	lead := v.toleratedLead()
	for _, h := range v.facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value > own+lead && w.Revision.Value <= own+maxWitnessLead {
				note(w.Revision.Value, w.Path)
			}
		}
		for _, s := range h.Snapshots {
			// A serving cluster can be compared only if it was queried after the snapshot was read.
			// Otherwise the snapshot may simply have been saved in between.
			canCompare := !v.quorumServing || v.facts.AskedLast
			if canCompare && s.DB.OK && !s.Stray && s.DB.Value.Revision > own && s.Trailer == cluster.TrailerGood && v.ofThisCluster(s.DB.Value.Members) {
				note(s.DB.Value.Revision, s.Path)
			}
		}
	}
	for _, m := range v.members {
		r, atRest := revisionOf(m).Value, !isRunning(m) || v.leftWithDB(m)
		// Any lead counts if the db cannot have changed and the cluster was queried after it was read.
		isAhead := r > own+lead || r > own && atRest && v.facts.AskedLast
		// Only these dbs are left out of own, so only they can be ahead of it.
		outsideCluster := v.hasDBWithoutWAL(m) || v.leftWithDB(m) && v.sameLineage(m)
		if isAhead && outsideCluster {
			note(r, m.cfg.Name)
		}
	}
	if r, where := v.reachedBefore(); r > own {
		note(r, where)
	}
	for _, b := range v.ownBackups() {
		// Writes during the observation cannot explain the lead of a backup that was taken before it.
		aheadAndOlder := b.Revision > own && clearlyAfter(v.facts.At, b.Created)
		if b.Revision > own+lead || aheadAndOlder {
			note(b.Revision, vaultID(b))
		}
	}
}

// findOtherHistory finds stopped or stuck members that have committed entries which the serving
// members lack, under the same cluster ID. That follows a restore with the old token, or an
// election among members with reverted disks. If such a member runs, it can reject the leader's
// entries forever and never finish starting, so a restart does not help.
//
// A longer WAL alone is evidence only if it cannot have grown since the others responded.
func findOtherHistory(v view) []occurrence {
	if !v.quorumServing {
		return nil
	}
	var live uint64
	for _, m := range v.members {
		if v.sameLineage(m) && m.facts.Live.OK {
			live = max(live, m.facts.Live.Value.Index)
		}
	}
	var out []occurrence
	for _, m := range v.members {
		d := m.facts.Disk
		mayServe := isRunning(m) && m.state != StateStuck
		if mayServe || !v.sameLineage(m) || v.excludedByForce(m) || !d.OK || !d.Value.Log.OK {
			continue
		}
		commit := d.Value.Log.Value.Commit
		if commit > live && v.facts.AskedLast && !isRunning(m) {
			out = append(out, occurrence{m.cfg.Name, []any{commit, live},
				[]i18n.Text{i18n.Textf("%s has committed index %d; the serving members are at index %d with the same cluster ID", m.cfg.Name, commit, live)}})
			continue
		}
		for _, o := range v.referenceMembers() {
			if why := contradiction(m, o); !why.IsZero() {
				out = append(out, occurrence{m.cfg.Name, []any{commit, live}, []i18n.Text{why}})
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
