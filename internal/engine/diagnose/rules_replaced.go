package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ClusterReplaced is the finding code for members that hold a different cluster than the expected one.
const ClusterReplaced Code = "etcd-cluster-replaced"

func replacedRules() []rule {
	return []rule{{
		code: ClusterReplaced, severity: Critical, needs: []Need{NeedLive, NeedHazards, NeedVault},
		find: findReplaced, params: []string{"members", "uid", "expected", "source", "accept"},
		title: text{"The cluster was replaced by an empty or different one", "集群被一个空集群或其他集群取代"},
		finding: text{
			"The data on {members} is not this cluster's: its kube-system UID is {uid}, but {source} shows {expected}. This happens when etcd starts on empty data dirs. If you rebuilt the cluster on purpose, run `{accept}`.",
			"{members} 上的数据不属于本集群：其 kube-system UID 为 {uid}，而 {source} 显示的是 {expected}。etcd 在空数据目录上启动时就会这样。若是有意重建集群，请运行 `{accept}`。",
		},
		repair: text{
			"`salvor recover` stops the API servers and restores the real cluster. If the new cluster has been in use for a while, name the backup with `salvor restore SOURCE`. If one member still serves the real data, run `salvor restore survivor:MEMBER` instead. To keep the new cluster, run `salvor backup --new-cluster`, or without a vault `salvor init --new-cluster`.",
			"`salvor recover` 会停止 API server 并恢复真正的集群。若新集群已使用了一段时间，请用 `salvor restore 来源` 指定备份。若仍有一个成员在提供原有数据，请改用 `salvor restore survivor:MEMBER`。若要保留新集群，请运行 `salvor backup --new-cluster`；没有备份库时运行 `salvor init --new-cluster`。",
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

// inferIdentity takes an unrecorded identity from the members, if some serve the kube-system
// namespace and others serve without it. Members that started empty can rejoin the old leader
// and skip its first entries. They must not outvote the member that has all the data.
func (v *view) inferIdentity() {
	if v.facts.ExpectedIdentity().KubeSystemUID != "" {
		return
	}
	id, missing := v.facts.Identity.Value, false
	for _, m := range v.members {
		switch uid, known := dataUID(m); {
		case !known || !linearizable(m) || !v.sameLineage(m):
		case uid == "":
			missing = true
		default:
			id.KubeSystemUID, id.Member = uid, m.cfg.Name
		}
	}
	if missing {
		v.facts.Identity.Value = id
	}
}

// markReplaced finds members that would be mistaken for the cluster although their data is
// another cluster's, and chooses the lineage among the others. Data that Salvor has built
// is exempt, because an operator has approved that restore.
func (v *view) markReplaced() {
	expected := v.facts.ExpectedIdentity().KubeSystemUID
	differs := func(m memberView) bool {
		id, _ := clusterIDOf(m)
		return !v.built(id) && v.contradicted(m)
	}
	if !slices.ContainsFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && differs(m) }) {
		return
	}
	for i, m := range v.members {
		uid, _ := dataUID(m)
		// A peer of the replacement may not report its UID, for example while it is starting.
		peer := v.sameLineage(m) && m.facts.Process.Value.Running && (uid == "" || uid != expected) && !v.servesExpected()
		v.members[i].replaced = differs(m) || peer
	}
	v.lineage = lineageOf(slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return m.replaced }))
}

// servesExpected reports whether a member serves the expected kube-system UID with a quorum.
func (v view) servesExpected() bool {
	return slices.ContainsFunc(v.members, func(m memberView) bool {
		uid, _ := dataUID(m)
		return v.sameLineage(m) && linearizable(m) && uid != "" && uid == v.facts.ExpectedIdentity().KubeSystemUID
	})
}

// ExpectedUID returns the kube-system UID that the members should hold, whether it is recorded
// or inferred.
func ExpectedUID(f cluster.Facts) string { return newView(f).facts.ExpectedIdentity().KubeSystemUID }

// built reports whether a Salvor case created the etcd cluster with the given ID.
func (v view) built(id cluster.ID) bool {
	return slices.ContainsFunc(v.facts.Hosts, func(h cluster.HostFacts) bool { return slices.Contains(h.Built, id) })
}

// contradicted reports whether there is evidence that a member's data is another cluster's.
// Evidence that may be outdated counts only against a cluster that has just started empty.
func (v view) contradicted(m memberView) bool {
	expected := v.facts.ExpectedIdentity()
	startedEmpty := revisionOf(m).Value < cluster.YoungClusterLimit && m.facts.Disk.Value.Log.Value.Restored == 0
	if expected.KubeSystemUID == "" {
		return startedEmpty && v.podsOlderThan(m) > 0
	}
	uid, known := dataUID(m)
	known = known || v.quorumIsEmpty(m)
	mayBeOutdated := expected.Backup == "" && (expected.Case != "" || expected.Partial) && !v.servesExpected()
	return known && uid != expected.KubeSystemUID && (startedEmpty || !mayBeOutdated)
}

// quorumIsEmpty reports whether a member and a quorum of its etcd cluster were bootstrapped
// and have no kube-system namespace on disk. Such a member is not merely catching up.
func (v view) quorumIsEmpty(m memberView) bool {
	id, _ := clusterIDOf(m)
	isEmpty := func(o memberView) bool {
		its, _ := clusterIDOf(o)
		log, objects := o.facts.Disk.Value.Log.Value, o.facts.Hazards
		return its == id && objects.OK && objects.Value.System == "" && log.FromBirth && log.Restored == 0 && revisionOf(o).Value < cluster.YoungClusterLimit
	}
	list, empty := m.facts.Disk.Value.DB.Value.Members, 0
	for _, e := range list {
		if slices.ContainsFunc(v.members, func(o memberView) bool { return cluster.Equal(memberID(o), cluster.Is(e.ID)) && isEmpty(o) }) {
			empty++
		}
	}
	return isEmpty(m) && empty > len(list)/2
}

// podsOlderThan returns the number of running pods if all of them started before a member's
// kube-system namespace was created, and 0 otherwise. Such pods cannot be in its data.
func (v view) podsOlderThan(m memberView) (n int) {
	const clockSkew = time.Minute
	created := m.facts.Live.Value.KubeSystemCreated
	if created.After(v.facts.At.Add(clockSkew)) {
		return 0 // the creation time comes from a wrong clock
	}
	for _, h := range v.facts.Hosts {
		for _, p := range h.Node.Pods.Value {
			if p.Created.IsZero() || !p.Created.Add(clockSkew).Before(created) {
				return 0
			}
			n++
		}
	}
	return n
}

// FoundIdentity returns the identity of the cluster that the members hold, whether or not it
// is the expected one. It is zero if their data has no kube-system namespace.
func FoundIdentity(f cluster.Facts) (id cluster.RecordedIdentity) {
	v := viewOfMembers(f)
	// Members that serve come first: a stopped one may still hold the cluster that they replaced.
	serving := slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return !linearizable(m) })
	for _, m := range slices.Concat(serving, v.members) {
		if uid, _ := dataUID(m); v.sameLineage(m) && uid != "" && uid == cmp.Or(id.KubeSystemUID, uid) {
			id.KubeSystemUID, id.Revision = uid, max(id.Revision, appliedRevision(m))
		}
	}
	if cas := f.CAs(); id.KubeSystemUID != "" && len(cas) == 1 {
		id.CA = cas[0]
	}
	return id
}

// HoldsUnexpected reports whether the members' data shows another kube-system UID than the
// expected one.
func HoldsUnexpected(f cluster.Facts) bool {
	found := FoundIdentity(f).KubeSystemUID
	return found != "" && found != f.ExpectedIdentity().KubeSystemUID
}

// reinstalled reports whether the hosts have lost the recorded CA to another, as after
// `kubeadm reset` and `kubeadm init`.
func (v view) reinstalled() bool {
	recorded, cas := v.facts.Config.Identity, v.facts.CAs()
	current := recorded.KubeSystemUID == v.facts.ExpectedIdentity().KubeSystemUID
	return current && recorded.CA != "" && len(cas) > 0 && !slices.Contains(cas, recorded.CA)
}

// reachedBefore returns a revision that the cluster is recorded to have reached, and where.
// After a restore by Salvor the operator has accepted what was lost, and revisions start higher.
func (v view) reachedBefore() (revision int64, where string) {
	id := v.facts.ExpectedIdentity()
	if v.built(v.lineage.Value) && id.RevisionIn == id.Source().String() {
		return 0, ""
	}
	return id.Revision, id.RevisionIn
}

func (v view) replaced() []memberView {
	return slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return !m.replaced })
}

// quorumReliesOnOtherData reports whether the cluster serves only with the votes of members that
// hold other data. Replacing those one at a time could copy their data to the new members.
func (v view) quorumReliesOnOtherData() bool {
	voters := slices.DeleteFunc(v.replaced(), func(m memberView) bool { return !v.isVoter(m) })
	return v.quorumServing && v.voters-len(voters) < v.quorum
}

// replacementMayBeWanted reports whether only the operator can decide to discard the replacement:
// it has so many writes that people may depend on it, it was installed with a new CA, or it
// may have been accepted on a target that does not respond.
func (v view) replacementMayBeWanted() bool {
	return slices.ContainsFunc(v.replaced(), func(m memberView) bool {
		if uid, known := dataUID(m); known && uid == "" && v.quorumServing {
			return false // it is an incomplete copy of the cluster that serves
		}
		return revisionOf(m).Value >= cluster.YoungClusterLimit || v.reinstalled() || v.facts.ExpectedIdentity().Partial
	})
}

// markReplacementLoss makes the loss of every candidate unknown. The replacement's writes are
// discarded too, and revisions of two clusters cannot be subtracted.
func (v view) markReplacementLoss(cs []Candidate) {
	members := v.replaced()
	if len(members) == 0 {
		return
	}
	doubt := i18n.New("candidate.discards-replacement", names(members), revisionOf(members[0]).Value)
	unknown := cluster.Unknown[int64]("the cluster was replaced")
	for i := range cs {
		l := &cs[i].Loss
		l.Revisions, l.Objects, l.Sample, l.Proven, l.Doubt = unknown, unknown, nil, false, cmp.Or(l.Doubt, &doubt)
	}
}

// ofReplacement reports whether a snapshot was taken of the replacement, for example by a cron job
// that kept running.
func (v view) ofReplacement(s cluster.SnapshotFacts) bool {
	members := v.replaced()
	if len(members) == 0 || !s.Hazards.OK {
		return false
	}
	if expected := v.facts.ExpectedIdentity().KubeSystemUID; expected != "" {
		return s.Hazards.Value.System != expected
	}
	return slices.ContainsFunc(members, func(m memberView) bool {
		uid, _ := dataUID(m)
		return s.Hazards.Value.System == uid
	})
}

func findReplaced(v view) []occurrence {
	members, expected := v.replaced(), v.facts.ExpectedIdentity()
	if len(members) == 0 {
		return nil
	}
	found, source := "", expected.Source()
	evidence := []i18n.Text{i18n.Textf("%s has the kube-system UID %s", source, expected.KubeSystemUID)}
	if expected.KubeSystemUID == "" {
		source, evidence[0] = i18n.Textf("the age of the running pods"), i18n.Textf("all running pods are older than the kube-system namespace")
	}
	if v.reinstalled() {
		evidence = append(evidence, i18n.Textf("no host has the CA that salvor.yaml records"))
	}
	for _, m := range members {
		uid, _ := dataUID(m)
		found = cmp.Or(found, uid)
		evidence = append(evidence, i18n.Textf("%s has the kube-system UID %q at revision %d", m.cfg.Name, uid, revisionOf(m).Value))
	}
	foundUID := firstText(i18n.Verbatim(found), i18n.Textf("missing"))
	expectedUID := firstText(i18n.Verbatim(expected.KubeSystemUID), i18n.Textf("an earlier cluster"))
	return []occurrence{{"etcd", []any{names(members), foundUID, expectedUID, source, v.facts.Config.AcceptCommand()}, evidence}}
}

// Replaced reports whether members hold a different cluster than the expected one.
func (d Diagnosis) Replaced() bool { return has(d.Findings, ClusterReplaced) }
