package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for objects in the data that would block requests.
const (
	HazardWebhook    Code = "hazard-webhook-fails-closed"
	HazardPolicies   Code = "hazard-admission-policy-denies"
	HazardConverters Code = "hazard-conversion-webhook-down"
	HazardUnserved   Code = "hazard-stored-version-not-served"
	HazardAggregated Code = "hazard-aggregated-api-down"
)

// hazardAdmissionRules detects objects in the data that would block requests.
func hazardAdmissionRules() []rule {
	return []rule{
		{
			code: HazardWebhook, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardWebhooks, params: []string{"count", "names"},
			rate: rateHooks, transient: true,
			title: text{"Webhooks in the data would block pods", "数据中的 webhook 会阻塞 Pod 创建"},
			finding: text{
				"{subject}: {count} webhooks have failurePolicy Fail and run in the cluster itself: {names}. After a restore their backends are down, so pods cannot be created.",
				"{subject}：{count} 个 webhook 的 failurePolicy 为 Fail，且后端就在集群内：{names}。恢复后它们没有应答，Pod 无法创建。",
			},
			repair: text{
				"Before the controllers start, save the webhook configurations, then set failurePolicy to Ignore or delete them. Put them back when their backends are ready.",
				"在控制器启动之前，先保存这些 webhook 配置，再把 failurePolicy 设为 Ignore 或删除它们；后端就绪后再恢复。",
			},
			wrong: text{
				"Starting everything and finding out the next day.",
				"全部启动，第二天才发现。",
			},
			references: []string{"openkruise/kruise#343", "open-policy-agent/gatekeeper#725", "cozystack/cozystack#3125"},
		},
		{
			code: HazardPolicies, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Policies }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Admission policies in the data would deny requests", "数据中的准入策略会拒绝请求"},
			finding: text{
				"{subject}: {count} admission policies deny requests when they cannot be evaluated, and the kind of their parameters is not in the data: {names}.",
				"{subject}：{count} 个准入策略在无法求值时会拒绝请求，而其参数的类型不在数据中：{names}。",
			},
			repair: text{
				"Before the controllers start, install the CRD, or save the bindings of these policies and delete them. Put the bindings back afterwards.",
				"在控制器启动之前，先安装对应的 CRD，或保存并删除这些策略的绑定；之后再恢复绑定。",
			},
			wrong: text{
				"Looking for a webhook: policies have none.",
				"去找 webhook：准入策略没有 webhook。",
			},
		},
		{
			code: HazardConverters, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.UnconvertibleCRDs }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Custom resources cannot be read until a webhook runs", "转换 webhook 运行之前，无法读取自定义资源"},
			finding: text{
				"{subject}: {count} CRDs are converted by Services without a ready endpoint in the data: {names}. Listing these resources fails, which also stalls garbage collection.",
				"{subject}：{count} 个 CRD 由 Service 做版本转换，而这些 Service 在数据中没有就绪的端点：{names}。列出这些资源会失败，垃圾回收也随之停住。",
			},
			repair: text{
				"Start the operators behind these Services first.",
				"先启动这些 Service 背后的 operator。",
			},
			wrong: text{
				"Deleting the CRDs: all their objects are deleted, too.",
				"删除这些 CRD：它们的所有对象会一起被删除。",
			},
		},
		{
			code: HazardUnserved, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Unserved }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Custom resources are stored in a version that was removed", "自定义资源以已移除的版本存储"},
			finding: text{
				"{subject}: {count} CRDs have objects stored in versions that they no longer define: {names}.",
				"{subject}：{count} 个 CRD 有对象以其已不再定义的版本存储：{names}。",
			},
			repair: text{
				"Apply the CRD from the time of the backup before the operator starts, then migrate the objects.",
				"在 operator 启动之前，先 apply 当时的 CRD，再迁移这些对象。",
			},
			wrong: text{
				"Removing the version from storedVersions without migrating.",
				"不迁移就从 storedVersions 中去掉该版本。",
			},
		},
		{
			code: HazardAggregated, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Aggregated }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Aggregated APIs stay down until their backends run", "后端启动之前，聚合 API 不可用"},
			finding: text{
				"{subject}: {count} APIs are served by Services without a ready endpoint in the data: {names}. Until they run, namespaces cannot be deleted, and autoscalers see no metrics.",
				"{subject}：{count} 个 API 由 Service 提供，而这些 Service 在数据中没有就绪的端点：{names}。它们启动之前，命名空间删不掉，自动扩缩容也看不到指标。",
			},
			repair: text{
				"Wait for them before you start autoscalers or delete namespaces. Delete an APIService whose backend no longer exists.",
				"等它们就绪之后，再启动自动扩缩容或删除命名空间。后端已不存在的 APIService 可以删除。",
			},
			wrong: text{
				"Removing the finalizers of namespaces that are stuck terminating.",
				"去掉卡住的命名空间的 finalizer。",
			},
		},
	}
}

func hazardWebhooks(_ view.Cluster, data restoreData) []occurrence {
	return webhookOccurrence(data.subject, data.hazards.Webhooks, webhookEvidence)
}
