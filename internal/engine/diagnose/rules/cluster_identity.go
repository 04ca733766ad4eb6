package rules

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for members that belong to another cluster.
const (
	SingleMemberBoot  Code = "etcd-silent-rebootstrap"
	RestoredAlone     Code = "etcd-restored-alone"
	ClusterIDMismatch Code = "etcd-cluster-id-mismatch"
)

// clusterIdentityRules detects members that belong to another cluster.
func clusterIdentityRules() []rule {
	return []rule{
		{
			code: SingleMemberBoot, severity: Critical, needs: []Need{NeedMembers, NeedDB},
			causes: []Code{ClusterReplaced, ResetUnfinished},
			find:   findRebootstrap, params: []string{"id", "members", "revision", "cluster", "voters", "highest"},
			title: text{"Member bootstrapped a new cluster of its own", "成员自己引导出了一个新集群"},
			finding: text{
				"{subject} bootstrapped a new cluster of its own: cluster ID {id}, {members} member, revision {revision}. The real cluster is {cluster} with {voters} members, revision {highest} or higher. This member reports itself as healthy and serves the wrong data.",
				"{subject} 自己引导出了一个新集群：集群 ID {id}，{members} 个成员，revision {revision}。真正的集群是 {cluster}，{voters} 个成员，revision 不低于 {highest}。该成员自称健康，提供的却是错误的数据。",
			},
			repair: text{
				"First stop that etcd and the API server on the same node. Then `salvor recover` removes the member from the real cluster, moves its data aside, and adds it back as a learner.",
				"先停掉这个 etcd 和同一节点上的 API server。然后执行 `salvor recover`：把该成员从真正的集群移除，保留它的数据，再以 learner 加入。",
			},
			wrong: text{
				"Restarting the others because this one is healthy: then the empty cluster is the only one left.",
				"因为它“健康”就去重启其他成员：最后只剩下这个空集群。",
			},
			messages:   []string{"request cluster ID mismatch", "request sent was ignored by remote peer due to cluster ID mismatch"},
			references: []string{"kubernetes-sigs/kubespray#13261", "etcd-io/etcd#19307", "rancher/k3k#836"},
		},
		{
			code: RestoredAlone, severity: Critical, needs: []Need{NeedMembers, NeedDB},
			causes: []Code{ClusterReplaced, SingleMemberBoot, ResetUnfinished},
			find:   findRestoredAlone, params: []string{"id", "name", "urls"},
			title: text{"Snapshot restored as a single-member cluster", "快照被恢复成了单成员集群"},
			finding: text{
				"{subject} is a cluster of one: member {id}, name {name}, {urls}. It was restored on its own, without --name and --initial-cluster.",
				"{subject} 是单成员集群：成员 {id}，名称 {name}，{urls}。恢复它时没有指定 --name 和 --initial-cluster。",
			},
			repair: text{
				"Restore all members from the same file, with their names, their peer URLs and one new cluster token. Salvor's restore does this.",
				"用同一个文件恢复所有成员，指定名称、peer URL 和同一个新 token；Salvor 恢复时就是这样做的。",
			},
			wrong: text{
				"Joining such members to one another: their histories differ although they began with the same file.",
				"把这些成员互相加入：虽然起点是同一个文件，历史已经不同。",
			},
			messages:   []string{"8e9e05c52164694d", "http://localhost:2380"},
			references: []string{"kubernetes/kubeadm#2071", "kubernetes/kubeadm#2641", "kubernetes/kubernetes#110932"},
		},
		{
			code: ClusterIDMismatch, severity: Critical, needs: []Need{NeedDisk, NeedLive},
			causes: []Code{ClusterReplaced, SingleMemberBoot, RestoredAlone},
			find:   findClusterIDMismatch, params: []string{"id", "members", "revision", "cluster", "voters", "highest"},
			title: text{"Member of another cluster", "成员属于另一个集群"},
			finding: text{
				"{subject} belongs to another cluster: ID {id}, {members} member(s), revision {revision}. The others are {cluster} with {voters} members, revision {highest} or higher.",
				"{subject} 属于另一个集群：ID {id}，{members} 个成员，revision {revision}。其余成员属于 {cluster}，共 {voters} 个成员，revision 不低于 {highest}。",
			},
			repair: text{
				"Find out which cluster has the quorum and the newer term and index. Keep a copy of the other, and let its members join again.",
				"弄清哪一个有 quorum，且 term 和 index 更新；保留另一个的副本，让它的成员重新加入。",
			},
			wrong: text{
				"Wiping the member that the log complains about: the log names the minority, which is not necessarily the wrong side.",
				"清空日志里报错的那个成员：日志指的是少数一方，不一定是有问题的一方。",
			},
			messages:   []string{"request cluster ID mismatch", "request sent was ignored by remote peer due to cluster ID mismatch"},
			references: []string{"gardener/gardener#847"},
		},
	}
}

// findRebootstrap finds members that bootstrapped their own cluster: they list only themselves, while
// the lineage has several members.
func findRebootstrap(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.InState(cluster.StateOtherCluster) {
		if list := m.MemberList(); len(list) == 1 && v.Voters > 1 {
			out = append(out, otherClusterOccurrence(v, m, len(list)))
		}
	}
	return out
}

func findClusterIDMismatch(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.InState(cluster.StateOtherCluster) {
		if !m.Separate { // it has the cluster's ID
			out = append(out, otherClusterOccurrence(v, m, len(m.MemberList())))
		}
	}
	return out
}

func otherClusterOccurrence(v view.Cluster, m view.Member, listed int) occurrence {
	id, _ := m.ClusterID()
	rev := m.Revision()
	return occurrenceOf(m.Config.Name, []any{id, listed, rev.Value, v.Lineage.Value, v.Voters, history.ConfirmedRevision(v).Value},
		i18n.Textf("%s: cluster %s, members %d, revision %d", m.Config.Name, id, listed, rev.Value),
		i18n.Textf("the others: cluster %s, members %d, revision %d", v.Lineage.Value, v.Voters, history.ConfirmedRevision(v).Value))
}

// findRestoredAlone finds members that form single-member clusters because a snapshot was restored on
// each without --initial-cluster.
func findRestoredAlone(v view.Cluster) []occurrence {
	if len(v.Members) < 2 {
		return nil
	}
	var out []occurrence
	for _, m := range v.Members {
		list := m.MemberList()
		if len(list) != 1 || m.State == cluster.StateOtherCluster && v.Voters > 1 {
			continue
		}
		e := list[0]
		hasDefaultIdentity := strings.Contains(strings.Join(e.PeerURLs, ","), "localhost") || e.Name == "default"
		if hasDefaultIdentity || anotherIsAlone(v, m) {
			out = append(out, occurrenceOf(m.Config.Name, []any{e.ID, e.Name, strings.Join(e.PeerURLs, ",")},
				i18n.Textf("%s lists one member: %s %q %s; salvor.yaml lists %d", m.Config.Name, e.ID, e.Name, strings.Join(e.PeerURLs, ","), len(v.Members))))
		}
	}
	return out
}

// anotherIsAlone reports whether another member also forms a single-member cluster with its own ID.
// Neither of the two is then the real cluster.
func anotherIsAlone(v view.Cluster, m view.Member) bool {
	id, ok := m.ClusterID()
	for _, o := range v.Members {
		other, otherKnown := o.ClusterID()
		if o.Config.Name != m.Config.Name && ok && otherKnown && other != id && len(o.MemberList()) == 1 {
			return true
		}
	}
	return false
}
