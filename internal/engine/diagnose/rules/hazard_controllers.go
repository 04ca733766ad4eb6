package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for what controllers would do after a restore.
const (
	HazardVolumes     Code = "hazard-volumes-deleted"
	HazardAttachments Code = "hazard-volume-attachments-stale"
	HazardJobs        Code = "hazard-jobs-run-again"
	HazardAutoscalers Code = "hazard-autoscalers-act"
	HazardGitOps      Code = "hazard-gitops-acts"
	HazardStores      Code = "hazard-other-stores"
	HazardExternal    Code = "hazard-outside-state"
)

// hazardControllerRules detects harm that controllers could do after a restore.
func hazardControllerRules() []rule {
	return []rule{
		{
			code: HazardVolumes, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Volumes }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Volumes would be deleted", "卷会被删除"},
			finding: text{
				"{subject}: {count} released PersistentVolumes have reclaim policy Delete: {names}. The controller would delete the underlying storage volumes.",
				"{subject}：{count} 个处于 Released 的 PV 回收策略为 Delete：{names}。控制器会删除存储上对应的卷。",
			},
			repair: text{
				"Set their reclaim policy to Retain before the controller manager starts.",
				"在 controller-manager 启动之前，把它们的回收策略改为 Retain。",
			},
			wrong: text{
				"Starting the controllers first.",
				"先启动控制器。",
			},
			references: []string{"openshift/openshift-docs#33930"},
		},
		{
			code: HazardAttachments, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Attachments }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Volume attachments in the data are out of date", "数据中的 VolumeAttachment 已过时"},
			finding: text{
				"{subject}: {count} VolumeAttachments belong to nodes or volumes that the data does not have: {names}. Such a volume may be attached elsewhere by now.",
				"{subject}：{count} 个 VolumeAttachment 对应的节点或卷不在数据中：{names}。这些卷现在可能挂载在别处。",
			},
			repair: text{
				"Compare them with the storage system before the controllers start, and delete those that are wrong.",
				"在控制器启动之前，与存储侧核对，并删除不对的。",
			},
			wrong: text{
				"Forcing a detach while a pod writes.",
				"Pod 还在写入时强制卸载卷。",
			},
			references: []string{"openshift/openshift-docs#33930"},
		},
		{
			code: HazardJobs, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardJobs, params: []string{"jobs", "cron", "names"},
			transient: true,
			title:     text{"Jobs would run again", "Job 会再次运行"},
			finding: text{
				"{subject}: {jobs} unfinished Jobs and {cron} CronJobs would start: {names}.",
				"{subject}：{jobs} 个未完成的 Job 和 {cron} 个 CronJob 会启动：{names}。",
			},
			repair: text{
				"Before the controllers start, suspend the ones that must not run twice.",
				"在控制器启动之前，把不能重复执行的设为 suspend。",
			},
			wrong: text{
				"Letting payments or emails go out twice.",
				"让付款或邮件重复执行。",
			},
		},
		{
			code: HazardAutoscalers, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Autoscalers }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Autoscalers would act without metrics", "自动扩缩容会在没有指标时动作"},
			finding: text{
				"{subject}: {count} autoscalers may change the number of pods as soon as they run: {names}.",
				"{subject}：{count} 个自动扩缩容对象一运行就可能改变 Pod 数量：{names}。",
			},
			repair: text{
				"Start the controller manager with --controllers=*,-horizontalpodautoscaling until metrics.k8s.io is available.",
				"在 metrics.k8s.io 可用之前，启动 controller-manager 时加上 --controllers=*,-horizontalpodautoscaling。",
			},
			wrong: text{
				"Starting everything at once.",
				"一次全部启动。",
			},
			references: []string{"kubernetes/kubernetes#87199"},
		},
		{
			code: HazardGitOps, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.GitOps }), params: []string{"count", "names"},
			transient: true,
			title:     text{"GitOps would change the restored state", "GitOps 会改动恢复后的状态"},
			finding: text{
				"{subject}: {count} objects apply an externally defined state to the cluster: {names}. They may overwrite what was restored, or bring back what was deleted.",
				"{subject}：{count} 个对象会把在别处定义的状态应用到集群：{names}。它们可能覆盖恢复的结果，或让已删除的重新出现。",
			},
			repair: text{
				"Suspend them, or scale their controllers to zero, before the controllers start. Compare, then resume them.",
				"在控制器启动之前先暂停它们，或把对应的控制器缩容到 0；核对之后再恢复。",
			},
			wrong: text{
				"Noticing only after objects have been changed.",
				"等对象被改了才发现。",
			},
		},
		{
			code: HazardStores, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return toNames(h.OtherStores) }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Cluster state outside this data", "集群状态还存在于其他存储中"},
			finding: text{
				"{subject}: {count} other stores hold cluster state: {names}. They are not restored with this data and may be inconsistent with it.",
				"{subject}：另有 {count} 个存储保存着集群的状态：{names}。它们不会随这份数据一起恢复，可能与之不一致。",
			},
			repair: text{
				"Restore them to the same point in time, or clear those whose data is disposable, such as events.",
				"把它们恢复到同一时刻；可以为空的（如 event）直接清空。",
			},
			wrong: text{
				"Restoring only one of them.",
				"只恢复其中一个。",
			},
		},
		{
			code: HazardExternal, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.External }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Services have addresses outside the cluster", "Service 在集群外有地址"},
			finding: text{
				"{subject}: {count} Services have load balancers or addresses outside the cluster: {names}. What was created or deleted there since the backup is not in the data.",
				"{subject}：{count} 个 Service 在集群外有负载均衡或地址：{names}。此后在外部新建或删除的内容不在数据中。",
			},
			repair: text{
				"Compare them with the external load balancers, DNS records and routes before the cloud controller manager starts.",
				"在 cloud-controller-manager 启动之前，与外部的负载均衡、DNS 记录和路由核对。",
			},
			wrong: text{
				"Letting the controller delete resources that it does not recognize.",
				"任由控制器删掉它不认识的资源。",
			},
			references: []string{"openshift/openshift-docs#33930"},
		},
	}
}

// hazardJobs finds the Jobs and CronJobs in the data, which may run again after a restore.
func hazardJobs(_ view.Cluster, data restoreData) []occurrence {
	jobs, cronJobs := data.hazards.Jobs, data.hazards.CronJobs
	if jobs.Count+cronJobs.Count > 0 {
		names := append(append([]string{}, jobs.First...), cronJobs.First...)
		return data.report([]any{jobs.Count, cronJobs.Count, view.FirstFew(names)}, verbatim(names)...)
	}
	return nil
}
