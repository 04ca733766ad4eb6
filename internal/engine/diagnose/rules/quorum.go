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
			title:         text{"Members are running but cannot reach each other", "成员在运行，但彼此连不通"},
			finding: text{
				"{members} are running but cannot elect a leader, because they cannot reach each other. Check the network, firewalls and peer certificates; the data is not the problem.",
				"{members} 在运行，但选不出 leader：成员之间连不通。请检查网络、防火墙和 peer 证书；数据没有问题。",
			},
			repair: text{
				"Check the network between the peer ports (2380), firewalls and peer certificates. There is nothing else to do: they elect a leader as soon as they can reach each other.",
				"检查 peer 端口（2380）之间的网络、防火墙和 peer 证书。其他都不用做：恢复连通后会自动选出 leader。",
			},
			wrong: text{
				"Using --force-new-cluster on either side of the partition.",
				"在网络分区的任一侧使用 --force-new-cluster。",
			},
			messages: []string{"{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}", "etcdserver: no leader"},
		},
		{
			code: QuorumGone, severity: Critical, needs: []Need{NeedDisk, NeedLive},
			causes: append([]Code{DataDirLost, DataDirForeign, AllMembersLost, VoterUnstarted}, startCauses()...),
			find:   findQuorumGone, params: []string{"members", "voters", "quorum"},
			title: text{"Quorum cannot recover by itself", "quorum 无法自行恢复"},
			finding: text{
				"{members} cannot come back: fewer than {quorum} of {voters} voting members have usable data. The cluster has to be rebuilt from the surviving data.",
				"{members} 无法恢复：{voters} 个投票成员中，数据可用的不足 {quorum} 个。只能用幸存的数据重建集群。",
			},
			repair: text{
				"`salvor recover` rebuilds the cluster from the most advanced surviving disk, with a new token and a revision bump, and keeps every data dir.",
				"`salvor recover` 会用数据最新的幸存磁盘重建集群，使用新的 token 并抬高 revision，原有数据目录全部保留。",
			},
			wrong: text{
				"Using --force-new-cluster on a surviving member: it may drop the last acknowledged writes; on two members it creates two clusters with the same ID.",
				"在幸存成员上使用 --force-new-cluster：可能丢掉最后确认的写入；在两个成员上使用，会产生 ID 相同的两个集群。",
			},
			messages: []string{"etcdserver: no leader", "linearizable_read failed: etcdserver: request timed out"},
		},
		{
			code: QuorumLost, severity: Critical, needs: []Need{NeedProcess, NeedLive, NeedLinearizable},
			causes: append([]Code{HostUnreachable, HostGivenUp, DataDirLost, DataDirForeign, AllMembersLost, VoterUnstarted, MemberStopped, MemberStuck, NoQuorumThoughLive, QuorumGone}, noResponseCauses()...),
			find:   findQuorumLost, params: []string{"answering", "voters", "quorum"},
			title: text{"etcd has no quorum", "etcd 失去 quorum"},
			finding: text{
				"etcd has no quorum: {answering} of {voters} members respond, and {quorum} are needed. Nothing can be written.",
				"etcd 失去 quorum：{voters} 个成员中只有 {answering} 个应答，至少需要 {quorum} 个。无法写入。",
			},
			repair: text{
				"Run `salvor recover` to bring the members back. Meanwhile, you can save a snapshot from any member that responds, which needs no quorum.",
				"让成员恢复：`salvor recover`。期间可以从仍有应答的成员保存快照：这不需要 quorum。",
			},
			wrong: text{
				"Using --force-new-cluster, restoring an old snapshot, or restarting the members that are still running: each can lose data that the other members hold.",
				"使用 --force-new-cluster、恢复旧快照、重启仍在运行的成员：都会丢掉其他成员上的数据。",
			},
			messages: []string{"{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}", "waiting for ReadIndex response took too long, retrying", "apply request took too long", "504 Timeout: request did not complete within requested timeout"},
		},
		{
			code: NoSpareMember, severity: Info, needs: []Need{NeedLive},
			find: findNoSpareMember, params: []string{"serving", "voters"},
			title: text{"One more failure stops etcd", "再有一个成员故障，etcd 就不可用"},
			finding: text{
				"{serving} of {voters} voting members are serving, so one more failure stops etcd.",
				"{voters} 个投票成员中有 {serving} 个在服务：再有一个故障，etcd 就不可用。",
			},
			repair: text{
				"Bring the missing member back before you touch anything else.",
				"先恢复缺失的成员，再做其他操作。",
			},
			wrong: text{
				"Restarting healthy members.",
				"重启健康的成员。",
			},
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
		i18n.Textf("%d of %d members respond and %d are needed; no linearizable read succeeded", len(running), v.Voters, v.Quorum))}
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
	return []occurrence{occurrenceOf("etcd", []any{serving, v.Voters}, i18n.Textf("%d of %d voters are serving and %d are needed", serving, v.Voters, v.Quorum))}
}
