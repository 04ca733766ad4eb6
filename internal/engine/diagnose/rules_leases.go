package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Finding codes for leader election in the controller manager and the scheduler.
const (
	LeaseLost       Code = "leader-election-lost"
	ControllersDown Code = "controller-processes-down"
	LeadersDisagree Code = "leader-leases-disagree"
	LeaseUnrenewed  Code = "leader-lease-not-renewed"
)

// leaseRules detects control plane components that have no leader, or two.
func leaseRules() []rule {
	return []rule{
		{
			code: LeaseLost, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{Defragmenting, DiskSlow, LateHeartbeats, LeaderUnstable, QuorumLost, APIDown, APINotReady, APIOverloaded, NoSpaceAlarm},
			find:   findLeaseLost, params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Controller lost its leader lease", "控制器失去了 leader 租约"},
			finding: text{
				"{subject}: {component} lost its leader lease: {line}. It could not reach the API server in time, so check the API server first.",
				"{subject}：{component} 失去了 leader 租约：{line}。它没能及时访问 API server：先查那一侧。",
			},
			repair: text{
				"Check the API server, and the etcd behind it.",
				"检查 API server 及其背后的 etcd。",
			},
			wrong: text{
				"Force-deleting the pods of kube-system.",
				"强制删除 kube-system 中的 Pod。",
			},
			messages: []string{"leaderelection lost"},
		},
		{
			code: ControllersDown, severity: Critical, needs: []Need{NeedManifests, NeedKubernetes},
			causes: []Code{KubeletDown, RuntimeDown, ManifestBroken, ManifestDuplicate, ManifestFiles, KubeconfigExpired, KubeconfigOtherCA, APIDown, APIHangs, APINotReady, ImageMissing, QuorumLost, LeaseLost},
			find:   findControllersDown, params: []string{"component"},
			title: text{"Controller manager or scheduler not running", "controller-manager 或 scheduler 未运行"},
			finding: text{
				"{subject}: {component} has a manifest, but no running process.",
				"{subject}：{component} 有清单，但没有进程在运行。",
			},
			repair: text{
				"Read the end of its log. The cause is usually its kubeconfig or the API server.",
				"查看它日志的最后几行。多数情况是 kubeconfig 或 API server 的问题。",
			},
			wrong: text{
				"Force-deleting pods.",
				"强制删除 Pod。",
			},
		},
		{
			code: LeadersDisagree, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{Diverged, SingleMemberBoot, RestoredAlone, ClusterIDMismatch, SameIDOtherHistory, HistoryRewound, DataLeftBehind, RVRegressed, ClockSkew},
			find:   findLeadersDisagree, params: []string{"url", "holder", "other", "rival"},
			rate: rateLeaders, transient: true,
			title: text{"API servers report different leaders", "各 API server 给出的 leader 不同"},
			finding: text{
				"{url} reports {holder} as the leader of {subject}, but {other} reports {rival}. Either the API servers serve different data, or two leaders are active at the same time.",
				"{url} 显示 {subject} 的 leader 是 {holder}，{other} 显示是 {rival}：要么各 API server 的数据不同，要么有两个 leader 同时在工作。",
			},
			repair: text{
				"Find the API server whose etcd belongs to another cluster or lags behind. Query each one directly, not through the load balancer, and compare the members' cluster ID, revision and hash. Stop that API server first.",
				"找出其 etcd 属于另一个集群、或数据落后的 API server：绕过负载均衡逐台访问，并比较各成员的集群 ID、revision 和哈希。先停掉这台 API server。",
			},
			wrong: text{
				"Force-deleting pods of kube-system, or deleting the lease.",
				"强制删除 kube-system 中的 Pod，或删除 Lease。",
			},
			references: []string{"etcd-io/etcd#13766"},
		},
		{
			code: LeaseUnrenewed, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{LeftDisabled, ClockSkew, ControllersDown, ClientsUnauthorized, KubeconfigExpired, QuorumLost, NoSpaceAlarm, CorruptAlarm, APIDown, APIHangs, APINotReady, APIOverloaded, WebhookDeadlock, Defragmenting},
			find:   findUnrenewed, params: []string{"holder", "age"},
			transient: true,
			title:     text{"Controller has no leader", "控制平面组件没有 leader"},
			finding: text{
				"{subject}: the lease is still held by {holder}, was last renewed {age} ago, and no other instance has taken it over. Until one does, nothing is scheduled or reconciled.",
				"{subject}：Lease 的持有者仍是 {holder}，最后续约于 {age} 前，没有其他实例接手。在此之前不会有任何调度或调谐。",
			},
			repair: text{
				"Find out why its instances do not take it over: they may be down, lack permissions, have a wrong clock, or be unable to reach the API server. After a restore the lease may name an instance that is gone; another one takes it within a minute.",
				"查明各实例为何没有接手：没有运行、没有权限、时钟不准、连不上 API server。刚恢复的数据里，Lease 的持有者可能已不存在；一分钟内会有其他实例接手。",
			},
			wrong: text{
				"Restoring a snapshot, or force-deleting pods of kube-system.",
				"恢复快照，或强制删除 kube-system 中的 Pod。",
			},
			messages: []string{"failed to acquire lease kube-system/kube-controller-manager", "error retrieving resource lock kube-system/kube-scheduler"},
		},
	}
}

// findLeaseLost finds controllers that exited because they lost their lease. It ignores one that has
// since restarted while the lease is being renewed. It also ignores one that the kubelet should have
// restarted by now, because something else keeps it down.
func findLeaseLost(v view) []occurrence {
	var out []logMatch
	for _, s := range v.logMatches(cluster.CauseLeaseLost) {
		if !v.leadsAgain(s) && !v.staysDown(s) {
			out = append(out, s)
		}
	}
	return groupBySubject(out)
}

// findControllersDown finds hosts where the controller manager or the scheduler has a manifest but no
// process.
func findControllersDown(v view) []occurrence {
	var out []occurrence
	for _, k := range v.kubes() {
		if !k.facts.Manifests.OK || !k.facts.Running.OK {
			continue
		}
		for _, f := range k.facts.Manifests.Value {
			name := f.Pod.Value.Name
			if !f.Pod.OK || name != "kube-controller-manager" && name != "kube-scheduler" {
				continue
			}
			if _, runs := k.facts.Running.Value[name]; !runs {
				out = append(out, occurrence{k.host, []any{name}, []i18n.Text{i18n.Textf("%s exists, but no %s process is running", f.Path, name)}})
				break
			}
		}
	}
	return out
}

// findLeadersDisagree finds API servers that report different leaders. Either both leaders are
// active, or one API server serves older data.
func findLeadersDisagree(v view) []occurrence {
	var out []occurrence
	for _, c := range leaderElectedComponents() {
		all := v.leases(c)
		for i, l := range all {
			at := slices.IndexFunc(all[:i], func(o leaseView) bool { return leasesConflict(o, l) })
			if at < 0 {
				continue
			}
			o := all[at]
			out = append(out, occurrence{c, []any{o.url, o.Holder, l.url, l.Holder}, []i18n.Text{o.evidence(), l.evidence()}})
			break
		}
	}
	return out
}

// rateLeaders is never certain, because a released lease can be taken over immediately.
func rateLeaders(view, occurrence) (Confidence, []i18n.Text) {
	return Likely, []i18n.Text{i18n.Textf("the API servers were not queried at exactly the same time, so the lease may have changed hands in between")}
}

// findUnrenewed finds leases that are not being renewed. No instance of the component is then doing
// any work, even if its process is running.
func findUnrenewed(v view) []occurrence {
	var out []occurrence
	for _, c := range leaderElectedComponents() {
		all := v.leases(c)
		if len(all) == 0 || v.leaderElectionOff(c) {
			continue
		}
		newest := slices.MaxFunc(all, func(a, b leaseView) int { return a.Renewed.Compare(b.Renewed) })
		if newest.age() > leaseDead {
			out = append(out, occurrence{c, []any{newest.Holder, newest.age().Round(time.Second)}, []i18n.Text{newest.evidence()}})
		}
	}
	return out
}
