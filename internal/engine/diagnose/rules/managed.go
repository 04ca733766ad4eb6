package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the API of a managed cluster.
const (
	ManagedUnreachable Code = "managed-api-unreachable"
	ManagedCredentials Code = "managed-credentials-unusable"
	ManagedNotReady    Code = "managed-api-not-ready"
	ManagedReplaced    Code = "managed-cluster-replaced"
)

// rulesFor returns the rules that apply to a cluster. On a managed cluster, those are the rules that
// need only the API.
func rulesFor(v view.Cluster) []rule {
	managed := v.Facts.Config.Managed != nil
	return slices.DeleteFunc(table(), func(r rule) bool {
		switch r.code {
		case ManagedUnreachable, ManagedCredentials, ManagedNotReady, ManagedReplaced:
			return !managed
		case APIOverloaded, HookBackendDown, AggregatedAPIDown, NodesDown, NodesNotReady, PVCsLost, QuarantineLong, NamespaceStuck:
			return false
		}
		return managed || !fitsLayout(v, r)
	})
}

// managedRules detects why the API of a managed cluster cannot be used.
func managedRules() []rule {
	return []rule{
		{
			code: ManagedUnreachable, severity: Critical, needs: []Need{NeedAPIServers},
			find: findManagedAPI(func(a cluster.APIServer) (i18n.Text, bool) {
				return a.Ready.Explain(), a.Layer == cluster.LayerNone && a.Ready.Reason != cluster.ReasonLogin
			}), params: []string{"why"},
			title: text{"Managed cluster's API is unreachable", "托管集群的 API 无法访问"},
			finding: text{
				"The API of {subject} is unreachable from here: {why}. Its workloads may still be running.",
				"从本机无法访问 {subject} 的 API：{why}。工作负载可能仍在运行。",
			},
			repair: text{
				"Check the VPN or proxy, and the networks from which the provider allows access to the API. Then check the cluster in the provider's console. After a certificate error, download the kubeconfig again.",
				"检查 VPN 或代理，以及云厂商允许访问 API 的网段，再到云厂商控制台查看集群状态。如果是证书错误，请重新下载 kubeconfig。",
			},
			wrong: text{
				"Restarting or replacing nodes: their pods cannot start again without the API.",
				"重启或更换节点：没有 API，其上的 Pod 无法再启动。",
			},
		},
		{
			code: ManagedCredentials, severity: Critical, needs: []Need{NeedAPIServers},
			find: findManagedAPI(func(a cluster.APIServer) (i18n.Text, bool) {
				return a.Ready.Explain(), a.Ready.Reason == cluster.ReasonLogin
			}), params: []string{"why"},
			title: text{"Credentials for a managed cluster do not work", "托管集群的凭据不可用"},
			finding: text{
				"The credentials for {subject} do not work: {why}. Log in again, and check them with `kubectl get namespaces`.",
				"{subject} 的凭据不可用：{why}。请重新登录，并用 `kubectl get namespaces` 检查。",
			},
			repair: text{
				"Log in to the provider again, as the user who runs Salvor. Check that this user can read the kubeconfig and run its credential plugin, and that the identity still has access to the cluster. No backup can be taken until then.",
				"以运行 Salvor 的用户重新登录云厂商。确认该用户能读取 kubeconfig、能运行其凭据插件，且该身份仍有权访问集群。在此之前无法备份。",
			},
			wrong: text{
				"Recreating the cluster: it may be healthy.",
				"重建集群：它可能是健康的。",
			},
			messages: []string{"getting credentials: exec: executable aws failed"},
		},
		{
			code: ManagedNotReady, severity: Critical, needs: []Need{NeedAPIServers},
			find: findManagedAPI(func(a cluster.APIServer) (i18n.Text, bool) {
				h := a.Ready.Value
				return i18n.Textf("status %[1]d{, failed checks: %[2]s}", h.Status, strings.Join(h.Failed, ", ")), a.Ready.OK && !h.OK
			}), params: []string{"why"},
			title: text{"Managed cluster's API is not ready", "托管集群的 API 未就绪"},
			finding: text{
				"The API of {subject} is not ready ({why}). The provider owns the control plane.",
				"{subject} 的 API 未就绪（{why}）。控制平面由云厂商负责。",
			},
			repair: text{
				"Check the provider's console for a running upgrade or a disabled KMS key. Otherwise, open a support case and name the failed checks. `salvor browse vault:newest` shows the objects in the meantime.",
				"到云厂商控制台查看是否正在升级，或 KMS 密钥是否被禁用。否则请提交工单，并附上未通过的检查项。其间可用 `salvor browse vault:newest` 查看对象。",
			},
			wrong: text{
				"Deleting the cluster before its workloads run elsewhere.",
				"在工作负载迁走之前删除集群。",
			},
		},
	}
}

// findManagedAPI returns a detector that reports the API if fails returns true.
func findManagedAPI(fails func(cluster.APIServer) (why i18n.Text, failed bool)) func(view.Cluster) []occurrence {
	return func(v view.Cluster) (out []occurrence) {
		for _, a := range v.APIProbes(view.Direct) {
			if why, failed := fails(a.API); failed {
				out = append(out, occurrenceOf(a.Host, []any{why}, view.Prefixed(a.API.URL, why)))
			}
		}
		return out
	}
}
