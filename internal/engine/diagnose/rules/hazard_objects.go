package rules

import "github.com/salvor-project/salvor/internal/base/cluster"

// Finding codes for objects in the data that would be unreadable or deleted.
const (
	HazardGroups   Code = "hazard-api-groups-gone"
	HazardDeleting Code = "hazard-objects-being-deleted"
	HazardDangling Code = "hazard-owners-missing"
)

// hazardObjectRules detects objects in the data that would be unreadable or deleted.
func hazardObjectRules() []rule {
	return []rule{
		{
			code: HazardGroups, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.RemovedAPIs }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Data has API versions that this Kubernetes cannot read", "数据中有当前 Kubernetes 无法读取的 API 版本"},
			finding: text{
				"{subject}: the data has objects in {count} API versions that this API server can no longer read: {names}.",
				"{subject}：存有 {count} 种 API 版本的对象，当前的 API server 已无法读取：{names}。",
			},
			repair: text{
				"Restore with the old API server, migrate the objects, then upgrade.",
				"先用旧版 API server 恢复并迁移这些对象，再升级。",
			},
			wrong: text{
				"Deleting the objects in etcd.",
				"在 etcd 中删除这些对象。",
			},
		},
		{
			code: HazardDeleting, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Deleting }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Data has objects that are being deleted", "数据中有正在删除的对象"},
			finding: text{
				"{subject}: {count} objects are already being deleted: {names}. Their deletion would continue.",
				"{subject}：{count} 个对象正在删除：{names}。恢复后删除会继续进行。",
			},
			repair: text{
				"Before controllers and operators start, check that these deletions are still intended.",
				"在控制器和 operator 启动之前，确认是否仍要删除。",
			},
			wrong: text{
				"Letting an operator finish deleting real infrastructure.",
				"任由 operator 把真实的基础设施删完。",
			},
		},
		{
			code: HazardDangling, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Dangling }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Objects without their owner would be deleted", "属主缺失的对象会被删除"},
			finding: text{
				"{subject}: {count} objects have owners that are not in the data: {names}. The garbage collector would delete them.",
				"{subject}：{count} 个对象的属主不在数据中：{names}。垃圾回收会删除它们。",
			},
			repair: text{
				"Check the list before the controller manager starts.",
				"在 controller-manager 启动之前，先检查这份清单。",
			},
			wrong: text{
				"Starting the controller manager first.",
				"先启动 controller-manager。",
			},
		},
	}
}
