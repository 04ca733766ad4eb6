package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of controllers without a leader.
const (
	LeaseLost       Code = "leader-election-lost"
	ControllersDown Code = "controller-processes-down"
	LeadersDisagree Code = "leader-leases-disagree"
	LeaseUnrenewed  Code = "leader-lease-not-renewed"
)

// leaseRules are controllers of the control plane that nobody leads, or two at once.
func leaseRules() []rule {
	return []rule{
		{
			code: LeaseLost, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{Defragmenting, DiskSlow, LateHeartbeats, LeaderUnstable, QuorumLost, APIDown, APINotReady, APIOverloaded, NoSpaceAlarm},
			find:   findLeaseLost, gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Controller lost its leader lease", "控制器失去了 leader 租约"},
			finding: text{
				"{subject}: {component} lost its leader lease: {line}. It did not reach the API server in time: look there first.",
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
			find:   findControllersDown, gives: []string{"component"},
			title: text{"Controller manager or scheduler not running", "controller-manager 或 scheduler 未运行"},
			finding: text{
				"{subject}: {component} has a manifest, but no process runs.",
				"{subject}：{component} 有清单，但没有进程在运行。",
			},
			repair: text{
				"Read the end of its log. Most often it is its kubeconfig or the API server.",
				"查看它日志的最后几行。多数情况是 kubeconfig 或 API server 的问题。",
			},
			wrong: text{
				"Force-deleting pods.",
				"强制删除 Pod。",
			},
		},
		{
			code: LeadersDisagree, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{Diverged, SingleMemberBoot, RestoredAlone, ClusterIDMismatch, SameIDOtherHistory, HistoryRewound, OtherLife, RVRegressed, ClockSkew},
			find:   findLeadersDisagree, gives: []string{"url", "holder", "other", "rival"},
			rate: rateLeaders, passing: true,
			title: text{"API servers name different leaders", "各 API server 给出的 leader 不同"},
			finding: text{
				"{url} names {holder} as the leader of {subject}, {other} names {rival}: either the API servers answer from different data, or two leaders work at the same time.",
				"{url} 显示 {subject} 的 leader 是 {holder}，{other} 显示是 {rival}：要么各 API server 的数据不同，要么有两个 leader 同时在工作。",
			},
			repair: text{
				"Find the API server whose etcd belongs to another cluster or lags behind: ask each one directly, not through the load balancer, and compare the members' cluster ID, revision and hash. Stop that API server first.",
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
			causes: []Code{LeftDisabled, ClockSkew, ControllersDown, CannotReadClient, KubeconfigExpired, QuorumLost, NoSpaceAlarm, CorruptAlarm, APIDown, APIHangs, APINotReady, APIOverloaded, WebhookDeadlock, Defragmenting},
			find:   findUnrenewed, gives: []string{"holder", "age"},
			passing: true,
			title:   text{"Controller has no leader", "控制面组件没有 leader"},
			finding: text{
				"{subject}: the lease still names {holder}, was last renewed {age} ago, and nobody has taken it over. Until then nothing is scheduled or reconciled.",
				"{subject}：Lease 的持有者仍是 {holder}，最后续约于 {age} 前，没有其他实例接手。在此之前不会有任何调度或调谐。",
			},
			repair: text{
				"Find out why its instances do not take it: not running, no permission, a wrong clock, an API server that they do not reach. After a restore the lease may name an instance that is gone; another one takes it within a minute.",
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

// findLeaseLost finds controllers that ended because they lost their lease. One
// that has been started anew since, while somebody renews the lease, has nothing
// to say any more; nor has one that has not been started anew for longer than the
// kubelet waits: something else keeps it down.
func findLeaseLost(v view) []sighting {
	var out []said
	for _, s := range v.said(cluster.SaidLeaseLost) {
		if !v.leadsAgain(s) && !v.staysDown(s) {
			out = append(out, s)
		}
	}
	return gatherSigns(out)
}

// findControllersDown finds masters on which the controller manager or the
// scheduler has a manifest and no process.
func findControllersDown(v view) []sighting {
	var out []sighting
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
				out = append(out, sighting{k.host, []any{name}, []string{fmt.Sprintf("%s exists, and no process %s runs", f.Path, name)}})
				break
			}
		}
	}
	return out
}

// findLeadersDisagree finds API servers that give different answers about who
// leads: both holders work, or one API server answers out of older data.
func findLeadersDisagree(v view) []sighting {
	var out []sighting
	for _, c := range electing() {
		all := v.leases(c)
		for i, l := range all {
			at := slices.IndexFunc(all[:i], func(o leaseView) bool { return apart(o, l) })
			if at < 0 {
				continue
			}
			o := all[at]
			out = append(out, sighting{c, []any{o.url, o.Holder, l.url, l.Holder}, []string{o.evidence(), l.evidence()}})
			break
		}
	}
	return out
}

// rateLeaders: a lease that is given back may be taken by another at once.
func rateLeaders(view, sighting) (Confidence, []string) {
	return Likely, []string{"the API servers were not asked at the very same moment: a lease may have been given back in between"}
}

// findUnrenewed finds leases that nobody renews: no instance of the component
// works, whatever runs.
func findUnrenewed(v view) []sighting {
	var out []sighting
	for _, c := range electing() {
		all := v.leases(c)
		if len(all) == 0 || v.electsNot(c) {
			continue
		}
		newest := slices.MaxFunc(all, func(a, b leaseView) int { return a.Renewed.Compare(b.Renewed) })
		if newest.age() > leaseDead {
			out = append(out, sighting{c, []any{newest.Holder, newest.age().Round(time.Second)}, []string{newest.evidence()}})
		}
	}
	return out
}
