package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for errors that controllers and kubelets log.
const (
	RVRegressed         Code = "resource-version-regressed"
	ControllersFight    Code = "controllers-fight-stale-cache"
	RBACMissing         Code = "rbac-bootstrap-missing"
	ClientsUnauthorized Code = "client-certificates-refused"
)

// clientRules detects errors that controllers and kubelets log.
func clientRules() []rule {
	return []rule{
		{
			code: RVRegressed, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{APICannotDecrypt},
			find:   findOngoing(cluster.CauseRVTooLarge, minRegressions), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Clients have seen a newer revision than the API server has", "客户端见过的 revision 比 API server 的新"},
			finding: text{
				"{subject}: {component}: {line}. The data went back to an older revision: kubelets, CNI, DNS and controllers have stale caches and miss events.",
				"{subject}：{component}：{line}。数据回到了旧的 revision：kubelet、CNI、DNS 和控制器的缓存已过时，还会漏掉事件。",
			},
			repair: text{
				"Restart the API servers, then the kubelets in batches, then CNI, kube-proxy, CoreDNS and the controllers. Next time, restore with a revision bump, as `salvor recover` always does.",
				"重启 API server，再分批重启 kubelet，然后是 CNI、kube-proxy、CoreDNS 和控制器。下次恢复时要抬高 revision；`salvor recover` 始终会这样做。",
			},
			wrong: text{
				"Debugging applications for days; rebooting nodes one by one.",
				"花几天去排查应用；逐台重启节点。",
			},
			messages:   []string{"Too large resource version: …, current: …"},
			references: []string{"kubernetes/kubernetes#107457", "kubernetes/kubernetes#118501", "etcd-io/etcd#16028"},
		},
		{
			code: ControllersFight, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{RVRegressed},
			find:   findOngoing(cluster.CauseObjectModified, minConflicts), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Controllers use a stale cache", "控制器使用了过时的缓存"},
			finding: text{
				"{subject}: {component} fails repeatedly: {line}. A cache is older than the data.",
				"{subject}：{component} 反复失败：{line}。某个缓存比数据旧。",
			},
			repair: text{
				"Restart the API servers one at a time, then the controllers.",
				"逐台重启 API server，再重启控制器。",
			},
			wrong: text{
				"Deleting the objects.",
				"删除这些对象。",
			},
			messages:   []string{"the object has been modified; please apply your changes to the latest version"},
			references: []string{"kubernetes/kubernetes#95958"},
		},
		{
			code: RBACMissing, severity: Critical, needs: []Need{NeedLogs},
			find: findOngoing(cluster.CauseForbiddenRBAC, minRejections), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Default RBAC roles are missing", "缺少默认的 RBAC 角色"},
			finding: text{
				"{subject}: roles are missing: {line}.",
				"{subject}：缺少角色：{line}。",
			},
			repair: text{
				"Restart an API server, which recreates the default roles. Reapply the roles of kubeadm and the CNI with super-admin.conf.",
				"重启一台 API server：它会重新创建默认角色。kubeadm 和 CNI 的角色，用 super-admin.conf 重新 apply。",
			},
			wrong: text{
				"Restoring the whole cluster.",
				"恢复整个集群。",
			},
			messages:   []string{"RBAC: clusterrole.rbac.authorization.k8s.io \"…\" not found"},
			references: []string{"kubernetes/kubernetes#88250"},
		},
		{
			code: ClientsUnauthorized, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{KubeconfigExpired, CADiffers, KubeconfigOtherCA, ClockSkew},
			find:   findOngoing(cluster.CauseUnauthorized, minRejections), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Controllers get Unauthorized", "控制器得到 Unauthorized"},
			finding: text{
				"{subject}: {component} gets Unauthorized from the API server: {line}.",
				"{subject}：API server 对 {component} 返回 Unauthorized：{line}。",
			},
			repair: text{
				"Check the certificate in its kubeconfig, and the CA that the API server trusts.",
				"检查它 kubeconfig 中的证书，以及 API server 信任的 CA。",
			},
			wrong: text{
				"Replacing its kubeconfig with admin.conf.",
				"用 admin.conf 替换它的 kubeconfig。",
			},
			messages: []string{"error retrieving resource lock … Unauthorized", "failed to list …: Unauthorized"},
		},
	}
}

// findOngoing returns a detector for an error that clients have logged at least minCount times, and still log.
func findOngoing(cause cluster.Cause, minCount int) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence { return groupBySubject(ongoingErrors(v, cause, minCount)) }
}
