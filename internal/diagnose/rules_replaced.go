package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/say"
)

// ClusterReplaced is the code of members that hold another cluster than the backups do.
const ClusterReplaced Code = "etcd-cluster-replaced"

func replacedRules() []rule {
	return []rule{{
		code: ClusterReplaced, severity: Critical, needs: []Need{NeedLive, NeedHazards, NeedVault},
		find: findReplaced, gives: []string{"members", "uid", "expected", "backup"},
		title: text{"The cluster was replaced by an empty or different one", "集群被一个空集群或其他集群取代"},
		finding: text{
			"The data on {members} is not this cluster's: its kube-system UID is {uid}, but backup {backup} has {expected}. This happens when etcd starts on empty data dirs. If you rebuilt the cluster on purpose, run `salvor backup --new-cluster`.",
			"{members} 上的数据不属于本集群：其 kube-system UID 为 {uid}，而备份 {backup} 中是 {expected}。etcd 在空数据目录上启动时就会这样。若是有意重建集群，请运行 `salvor backup --new-cluster`。",
		},
		repair: text{
			"`salvor recover` stops the API servers and restores the real cluster. If the new cluster has been in use for a while, name the backup with `salvor restore SOURCE`. To keep the new cluster, run `salvor backup --new-cluster`.",
			"`salvor recover` 会停止 API server 并恢复真正的集群。若新集群已使用了一段时间，请用 `salvor restore 来源` 指定备份。若要保留新集群，请运行 `salvor backup --new-cluster`。",
		},
		wrong: text{
			"Joining the other members to it because it is healthy.",
			"因为它是健康的，就让其他成员加入它。",
		},
	}}
}

// dataUID returns the kube-system UID in a member's data. A missing namespace counts only
// after a linearizable read, since a member that is catching up lacks it too.
func dataUID(m memberView) (uid string, known bool) {
	if live := m.facts.Live.Value.KubeSystemUID; m.facts.Live.OK && live.OK {
		return live.Value, live.Value != "" || linearizable(m)
	}
	uid = m.facts.Hazards.Value.System
	return uid, uid != ""
}

// markReplaced finds members that would be taken for the cluster although their data is
// another cluster's, and chooses the lineage among the others. Data that Salvor has built
// is exempt, because an operator has approved that restore.
func (v *view) markReplaced() {
	expected := v.facts.Identity.Value.KubeSystemUID
	differs := func(m memberView) bool {
		uid, known := dataUID(m)
		id, _ := identity(m)
		built := slices.ContainsFunc(v.facts.Hosts, func(h cluster.HostFacts) bool { return slices.Contains(h.Built, id) })
		return expected != "" && known && uid != expected && !built
	}
	if !slices.ContainsFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && differs(m) }) {
		return
	}
	for i, m := range v.members {
		uid, _ := dataUID(m)
		// A peer of the replacement may not tell its UID, as when it is still starting.
		peer := v.sameLineage(m) && m.facts.Process.Value.Running && uid != expected
		v.members[i].replaced = differs(m) || peer
	}
	v.lineage = lineageOf(slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return m.replaced }))
}

func (v view) replaced() []memberView {
	return slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return !m.replaced })
}

// replacementMayCount reports whether only the operator can decide to discard the replacement:
// it has so many writes that people may depend on it, or it may have been accepted on a
// target that does not answer.
func (v view) replacementMayCount() bool {
	return slices.ContainsFunc(v.replaced(), func(m memberView) bool {
		return revisionOf(m).Value >= cluster.Young || v.facts.Identity.Value.Partial
	})
}

// loseReplacement makes the loss of every candidate unknown. The replacement's writes are
// discarded too, and revisions of two clusters cannot be subtracted.
func (v view) loseReplacement(cs []Candidate) {
	members := v.replaced()
	if len(members) == 0 {
		return
	}
	doubt := say.New("candidate.discards-replacement", names(members), revisionOf(members[0]).Value)
	unknown := cluster.Unknown[int64]("the cluster was replaced")
	for i := range cs {
		l := &cs[i].Loss
		l.Revisions, l.Objects, l.Sample, l.Proven, l.Doubt = unknown, unknown, nil, false, cmp.Or(l.Doubt, &doubt)
	}
}

// ofReplacement reports whether a snapshot was saved from the replacement, as a cron job
// goes on doing.
func (v view) ofReplacement(s cluster.SnapshotFacts) bool {
	return len(v.replaced()) > 0 && s.Hazards.OK && s.Hazards.Value.System != v.facts.Identity.Value.KubeSystemUID
}

func findReplaced(v view) []sighting {
	members, expected := v.replaced(), v.facts.Identity.Value
	if len(members) == 0 {
		return nil
	}
	found := ""
	evidence := []string{fmt.Sprintf("backup %s has the kube-system UID %s", expected.Backup, expected.KubeSystemUID)}
	for _, m := range members {
		uid, _ := dataUID(m)
		found = cmp.Or(found, uid)
		evidence = append(evidence, fmt.Sprintf("%s has the kube-system UID %q at revision %d", m.cfg.Name, uid, revisionOf(m).Value))
	}
	return []sighting{{"etcd", []any{names(members), cmp.Or(found, "missing"), expected.KubeSystemUID, expected.Backup}, evidence}}
}

// Replaced reports whether members hold another cluster than the backups do.
func (d Diagnosis) Replaced() bool { return has(d.Findings, ClusterReplaced) }
