package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a quorum that is lost or at risk.
const (
	NoQuorumThoughLive Code = "etcd-no-leader-though-running"
	QuorumGone         Code = "etcd-quorum-lost-for-good"
	QuorumLost         Code = "etcd-quorum-lost"
	NoSpareMember      Code = "etcd-no-spare-member"
)

// quorumRules detects a quorum that is lost or at risk.
func quorumRules() []rule {
	return []rule{
		{
			code: NoQuorumThoughLive, severity: Critical, needs: []Need{NeedLive},
			causes: partitionCauses(),
			find:   findLeaderless, params: []string{"members"},
			extraEvidence: healthEvidence,
			title:         "Members are running but cannot reach each other",
			finding:       "{members} are running but cannot elect a leader, because they cannot reach each other. Check the network, firewalls and peer certificates; the data is not the problem.",
			repair:        "Check the network between the peer ports (2380), firewalls and peer certificates. There is nothing else to do: they elect a leader as soon as they can reach each other.",
			wrong:         "Using --force-new-cluster on either side of the partition.",
			messages:      []string{"{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}", "etcdserver: no leader"},
		},
		{
			code: QuorumGone, severity: Critical, needs: []Need{NeedDisk, NeedLive},
			causes: append([]Code{DataDirLost, DataDirForeign, AllMembersLost, VoterUnstarted}, startCauses()...),
			find:   findQuorumGone, params: []string{"members", "voters", "quorum"},
			title:    "Quorum cannot recover by itself",
			finding:  "{members} cannot come back: fewer than {quorum} of {voters} voting {member|members} {quorum:voters:has|have} usable data. The cluster has to be rebuilt from the surviving data.",
			repair:   "`salvor recover` rebuilds the cluster from the most advanced surviving disk, with a new token and a revision bump, and keeps every data dir.",
			wrong:    "Using --force-new-cluster on a surviving member: it may drop the last acknowledged writes; on two members it creates two clusters with the same ID.",
			messages: []string{"etcdserver: no leader", "linearizable_read failed: etcdserver: request timed out"},
		},
		{
			code: QuorumLost, severity: Critical, needs: []Need{NeedProcess, NeedLive, NeedLinearizable},
			causes: append([]Code{HostUnreachable, HostGivenUp, DataDirLost, DataDirForeign, AllMembersLost, VoterUnstarted, MemberStopped, MemberStuck, NoQuorumThoughLive, QuorumGone}, noResponseCauses()...),
			find:   findQuorumLost, params: []string{"answering", "voters", "quorum"},
			title:    "etcd has no quorum",
			finding:  "etcd has no quorum: {answering} of {voters} {member|members} {answering:voters:responds|respond}, and {quorum} {is|are} needed. Nothing can be written.",
			repair:   "Run `salvor recover` to bring the members back. Meanwhile, you can save a snapshot from any member that responds, which needs no quorum.",
			wrong:    "Using --force-new-cluster, restoring an old snapshot, or restarting the members that are still running: each can lose data that the other members hold.",
			messages: []string{"{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}", "waiting for ReadIndex response took too long, retrying", "apply request took too long", "504 Timeout: request did not complete within requested timeout"},
		},
		{
			code: NoSpareMember, severity: Info, needs: []Need{NeedLive},
			find: findNoSpareMember, params: []string{"serving", "voters"},
			title:   "One more failure stops etcd",
			finding: "{serving} of {voters} voting {member|members} {serving:voters:is|are} serving, so one more failure stops etcd.",
			repair:  "Bring the missing member back before you touch anything else.",
			wrong:   "Restarting healthy members.",
		},
	}
}

func findLeaderless(v view.Cluster) []occurrence {
	ms := v.InState(cluster.StateNoQuorum)
	if v.QuorumServing || len(ms) < v.Quorum {
		return nil
	}
	s := occurrence{subject: "etcd", args: []any{view.Names(ms)}}
	for _, m := range ms {
		s.evidence = append(s.evidence, i18n.Textf("%s is running, leader %s{: %[3]s}", m.Config.Name, m.Facts.Live.Value.Leader, m.Facts.Live.Value.Linearizable.Explain()))
	}
	return []occurrence{s}
}

// findQuorumGone reports that so many members have certainly lost their data that no quorum can form.
func findQuorumGone(v view.Cluster) []occurrence {
	var gone []view.Member
	for _, m := range v.Members {
		if v.IsVoter(m) && !m.Facts.Live.OK && (m.State == cluster.StateLost || m.State == cluster.StateDamaged || m.State == cluster.StateRemoved) {
			gone = append(gone, m)
		}
	}
	if len(gone) == 0 || v.QuorumServing || v.QuorumMayBeServing() || v.Voters-len(gone) >= v.Quorum {
		return nil
	}
	s := occurrence{subject: "etcd", args: []any{view.Names(gone), v.Voters, v.Quorum}}
	for _, m := range gone {
		s.evidence = append(s.evidence, i18n.Textf("%s is %s", m.Config.Name, m.State))
	}
	return []occurrence{s}
}

func findQuorumLost(v view.Cluster) []occurrence {
	if len(v.Members) == 0 || v.QuorumServing || v.QuorumMayBeServing() || v.UnobservedVoters() >= v.Quorum {
		return nil
	}
	running := v.InState(cluster.StateNoQuorum, cluster.StateServing)
	return []occurrence{occurrenceOf("etcd", []any{len(running), v.Voters, v.Quorum},
		i18n.Textf("%d of %d {member|members} {1:2:responds|respond} and %d {is|are} needed; no linearizable read succeeded", len(running), v.Voters, v.Quorum))}
}

// findNoSpareMember reports that a cluster of three or more voters has lost members, and that one more
// failure would cost it its quorum.
func findNoSpareMember(v view.Cluster) []occurrence {
	if !v.QuorumServing {
		return nil
	}
	serving := len(v.InState(cluster.StateServing))
	if v.Voters < 3 || serving >= v.Voters || serving > v.Quorum {
		return nil
	}
	return []occurrence{occurrenceOf("etcd", []any{serving, v.Voters},
		i18n.Textf("%d of %d {voter|voters} {1:2:is|are} serving and %d {is|are} needed", serving, v.Voters, v.Quorum))}
}
