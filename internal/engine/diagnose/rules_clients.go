package diagnose

import "github.com/salvor-project/salvor/internal/base/cluster"

// The codes of what controllers and kubelets complain of.
const (
	RVRegressed      Code = "resource-version-regressed"
	ControllersFight Code = "controllers-fight-stale-cache"
	RBACMissing      Code = "rbac-bootstrap-missing"
	CannotReadClient Code = "client-certificates-refused"
)

// clientRules are what controllers and kubelets complain of.
func clientRules() []rule {
	return []rule{
		{
			code: RVRegressed, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{APICannotDecrypt},
			find:   findRegressed, gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Clients have seen a newer revision than the API server has", "客户端见过的 revision 比 API server 的新"},
			finding: text{
				"{subject}: {component}: {line}. The data went back to an older revision: kubelets, CNI, DNS and controllers work with stale caches and miss events.",
				"{subject}：{component}：{line}。数据回到了旧的 revision：kubelet、CNI、DNS 和控制器的缓存已过时，还会漏掉事件。",
			},
			repair: text{
				"Restart the API servers, then the kubelets in waves, then CNI, kube-proxy, CoreDNS and the controllers. Next time restore with a raised revision; `salvor recover` always does.",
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
			find:   findFights, gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Controllers work with a stale cache", "控制器使用了过时的缓存"},
			finding: text{
				"{subject}: {component} fails again and again: {line}. A cache is older than the data.",
				"{subject}：{component} 反复失败：{line}。某个缓存比数据旧。",
			},
			repair: text{
				"Restart the API servers one after the other, then the controllers.",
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
			find: findRefused(cluster.SaidForbiddenRBAC), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Default RBAC roles are missing", "缺少默认的 RBAC 角色"},
			finding: text{
				"{subject}: roles are missing: {line}.",
				"{subject}：缺少角色：{line}。",
			},
			repair: text{
				"Restart an API server: it creates its default roles again. Apply those of kubeadm and the CNI again, with super-admin.conf.",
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
			code: CannotReadClient, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{KubeconfigExpired, CADiffers, KubeconfigOtherCA, ClockSkew},
			find:   findRefused(cluster.SaidUnauthorized), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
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

// findRegressed finds clients that have seen a later revision than the API has.
// They ask again and again; a cache that is behind for a moment is said once.
func findRegressed(v view) []sighting {
	return gatherSigns(v.goingOn(cluster.SaidRVTooLarge, regressions))
}

func findFights(v view) []sighting {
	return gatherSigns(v.goingOn(cluster.SaidObjectModified, fights))
}

// findRefused finds controllers and schedulers that are refused again and again.
func findRefused(cause cluster.Cause) func(view) []sighting {
	return func(v view) []sighting { return gatherSigns(v.goingOn(cause, refusals)) }
}
