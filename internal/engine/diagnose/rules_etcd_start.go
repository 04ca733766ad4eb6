package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of members whose identity keeps them from starting.
const (
	WipedRejoin         Code = "etcd-wiped-member-rejoined"
	LogLostEntries      Code = "etcd-log-lost-entries"
	AlreadyBootstrapped Code = "etcd-already-bootstrapped"
	MemberNameUnknown   Code = "etcd-name-not-in-cluster"
)

// startIdentityRules are members that do not start, by their own log, because of their identity.
func startIdentityRules() []rule {
	return []rule{
		{
			code: WipedRejoin, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{DataDirUnmounted},
			find:   findSilent(cluster.SaidWiped), gives: []string{"component", "line"},
			more: lastRun("etcd"), rate: rateSign,
			title: text{"Wiped member started with its old identity", "数据被清空的成员以旧身份启动"},
			finding: text{
				"{subject} was started on an empty data dir with its old member ID: {line}.",
				"{subject} 在空数据目录上以旧的成员 ID 启动：{line}。",
			},
			repair: text{
				"`salvor recover` removes the member, keeps its data dir aside, and lets it join as a learner.",
				"`salvor recover` 会移除该成员，保留它的数据目录，再让它以 learner 加入。",
			},
			wrong: text{
				"Restarting it, or emptying the data dir once more: it panics again.",
				"重启它，或再清空一次数据目录：还是同样的 panic。",
			},
			messages: []string{"tocommit(…) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?"},
		},
		{
			code: LogLostEntries, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{ClusterIDMismatch},
			find:   findSilent(cluster.SaidLogLost), gives: []string{"component", "line"},
			more: lastRun("etcd"), rate: rateSign,
			title: text{"WAL has lost acknowledged entries", "WAL 丢失了已确认的记录"},
			finding: text{
				"{subject}: its log lacks entries that it once had: {line}. Either the disk confirmed writes that it had not stored, or the machine was rolled back to an old image.",
				"{subject}：它的 WAL 缺少曾经写入过的记录：{line}。可能是磁盘没有真正落盘就返回成功，或机器被回滚到了旧镜像。",
			},
			repair: text{
				"`salvor recover` replaces the member. Then find the cause: a write cache, VM snapshots.",
				"`salvor recover` 会替换该成员。然后查明原因：磁盘写缓存、虚拟机快照回滚。",
			},
			wrong: text{
				"Copying another member's data dir to it.",
				"把其他成员的数据目录拷贝过来。",
			},
			messages: []string{"tocommit(…) is out of range [lastIndex(…)]", "state.commit … is out of range"},
		},
		{
			code: AlreadyBootstrapped, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{DataDirUnmounted, DataDirLost},
			find:   findBootstrapped, gives: []string{"component", "line"},
			more: lastRun("etcd"), rate: rateSign,
			title: text{"etcd refuses to bootstrap with an old identity", "etcd 拒绝以旧身份重新引导"},
			finding: text{
				"{subject}: the other members say that this one has already been bootstrapped: {line}. Its data dir is new, its identity is not. This is a safety check of etcd, not the fault itself.",
				"{subject}：其他成员说它已经引导过：{line}。数据目录是新的，身份却是旧的。这是 etcd 的安全检查，不是故障本身。",
			},
			repair: text{
				"Look for the data dir that was there before: is a volume not mounted? If the data is gone, `salvor recover` removes the member and lets it join as a learner.",
				"先找原来的数据目录：是不是卷没有挂载？如果数据确实没了，`salvor recover` 会移除该成员，再让它以 learner 加入。",
			},
			wrong: text{
				"--initial-cluster-state=existing (etcd panics), or an --initial-cluster with only this member (a second cluster).",
				"使用 --initial-cluster-state=existing（etcd 会 panic），或在 --initial-cluster 中只写自己（会产生第二个集群）。",
			},
			messages: []string{"discovery failed … member … has already been bootstrapped"},
		},
		{
			code: MemberNameUnknown, severity: Critical, needs: []Need{NeedLogs},
			find: findSilent(cluster.SaidNameUnknown), gives: []string{"component", "line"},
			more: lastRun("etcd"), rate: rateSign,
			title: text{"etcd's name is missing in --initial-cluster", "--initial-cluster 中没有 etcd 自己的名称"},
			finding: text{
				"{subject}: etcd's own name is missing in --initial-cluster: {line}.",
				"{subject}：--initial-cluster 中没有 etcd 自己的名称：{line}。",
			},
			repair: text{
				"Make --name and --initial-cluster agree. A restore needs both.",
				"让 --name 与 --initial-cluster 一致；恢复快照时两者都要指定。",
			},
			wrong: text{
				"Omitting --name: etcd then calls itself \"default\".",
				"不写 --name：etcd 的名称会变成 default。",
			},
			messages: []string{"couldn't find local name \"default\" in the initial cluster configuration"},
		},
	}
}

// findSilent finds the members that do not serve and whose logs name one of
// the causes: of one that serves, an old line says nothing.
func findSilent(causes ...cluster.Cause) func(view) []sighting {
	return func(v view) []sighting {
		var out []said
		for _, s := range v.said(causes...) {
			if s.component != "etcd" || v.outlived(s) {
				continue
			}
			for _, m := range v.members {
				if m.cfg.Name == s.subject && m.state != StateServing && m.state != StateNoQuorum && m.state != StateLearner && !mayBeFixed(m, s.sign) {
					out = append(out, s)
				}
			}
		}
		return gatherSigns(out)
	}
}

// mayBeFixed reports whether a stopped member's setup has changed since it logged a fault of
// that setup. Only another start can tell whether the fault is still there.
func mayBeFixed(m memberView, s cluster.Sign) bool {
	ofSetup := []cluster.Cause{cluster.SaidPermission, cluster.SaidTLSFile, cluster.SaidBadFlag, cluster.SaidDowngrade, cluster.SaidOldStore, cluster.SaidPortInUse}
	logged := s.Last
	if logged.Nanosecond() == 0 { // the journal's times are whole seconds
		logged = logged.Add(time.Second)
	}
	return m.state == StateStopped && slices.Contains(ofSetup, s.Cause) && !s.Last.IsZero() && m.facts.Start.Value.Changed.After(logged)
}

// findBootstrapped finds the members that a start refused as already
// bootstrapped, and that have no log of their own: with one the line is of a time
// in which etcd did not see it (an absent volume, a folder without rights), and
// "remove the member" would throw it away.
func findBootstrapped(v view) []sighting {
	return slices.DeleteFunc(findSilent(cluster.SaidBootstrapped)(v), func(s sighting) bool {
		for _, m := range v.members {
			if d := m.facts.Disk; m.cfg.Name == s.subject && d.OK && d.Value.State == cluster.DirData && d.Value.Log.OK && d.Value.MemberID.OK {
				return true
			}
		}
		return false
	})
}
