package rules

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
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
			title:      "Member bootstrapped a new cluster of its own",
			finding:    "{subject} bootstrapped a new cluster of its own: cluster ID {id}, {members} member, revision {revision}. The real cluster is {cluster} with {voters} {member|members}, revision {highest} or higher. This member reports itself as healthy and serves the wrong data.",
			repair:     "First stop that etcd and the API server on the same node. Then `salvor recover` removes the member from the real cluster, moves its data aside, and adds it back as a learner.",
			wrong:      "Restarting the others because this one is healthy: then the empty cluster is the only one left.",
			messages:   []string{"request cluster ID mismatch", "request sent was ignored by remote peer due to cluster ID mismatch"},
			references: []string{"kubernetes-sigs/kubespray#13261", "etcd-io/etcd#19307", "rancher/k3k#836"},
		},
		{
			code: RestoredAlone, severity: Critical, needs: []Need{NeedMembers, NeedDB},
			causes: []Code{ClusterReplaced, SingleMemberBoot, ResetUnfinished},
			find:   findRestoredAlone, params: []string{"id", "name", "urls"},
			title:      "Snapshot restored as a single-member cluster",
			finding:    "{subject} is a cluster of one: member {id}, name {name}, {urls}. It was restored on its own, without --name and --initial-cluster.",
			repair:     "Restore all members from the same file, with their names, their peer URLs and one new cluster token. Salvor's restore does this.",
			wrong:      "Joining such members to one another: their histories differ although they began with the same file.",
			messages:   []string{"8e9e05c52164694d", "http://localhost:2380"},
			references: []string{"kubernetes/kubeadm#2071", "kubernetes/kubeadm#2641", "kubernetes/kubernetes#110932"},
		},
		{
			code: ClusterIDMismatch, severity: Critical, needs: []Need{NeedDisk, NeedLive},
			causes: []Code{ClusterReplaced, SingleMemberBoot, RestoredAlone},
			find:   findClusterIDMismatch, params: []string{"id", "members", "revision", "cluster", "voters", "highest"},
			title:      "Member of another cluster",
			finding:    "{subject} belongs to another cluster: ID {id}, {members} {member|members}, revision {revision}. The others are {cluster} with {voters} {member|members}, revision {highest} or higher.",
			repair:     "Find out which cluster has the quorum and the newer term and index. Keep a copy of the other, and let its members join again.",
			wrong:      "Wiping the member that the log complains about: the log names the minority, which is not necessarily the wrong side.",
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
		if m.IsAlone() && v.Voters > 1 {
			out = append(out, otherClusterOccurrence(v, m, 1))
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
	rev, ofOthers := m.Revision(), int64(0)
	for _, other := range v.Members { // a snapshot or a witness may have its revision from either cluster
		if v.SameLineage(other) {
			ofOthers = max(ofOthers, other.Revision().Value)
		}
	}
	return occurrenceOf(m.Config.Name, []any{id, listed, rev.Value, v.Lineage.Value, v.Voters, ofOthers},
		i18n.Textf("%s: cluster %s, members %d, revision %d", m.Config.Name, id, listed, rev.Value),
		i18n.Textf("the others: cluster %s, members %d, revision %d", v.Lineage.Value, v.Voters, ofOthers))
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
