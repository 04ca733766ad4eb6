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
			title:     "Data has API versions that this Kubernetes cannot read",
			finding:   "{subject}: the data has objects in {count} API {version|versions} that this API server can no longer read: {names}.",
			repair:    "Restore with the old API server, migrate the objects, then upgrade.",
			wrong:     "Deleting the objects in etcd.",
		},
		{
			code: HazardDeleting, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Deleting }), params: []string{"count", "names"},
			transient: true,
			title:     "Data has objects that are being deleted",
			finding:   "{subject}: {count} {object is|objects are} already being deleted: {names}. {count:Its|Their} deletion would continue.",
			repair:    "Before controllers and operators start, check that these deletions are still intended.",
			wrong:     "Letting an operator finish deleting real infrastructure.",
		},
		{
			code: HazardDangling, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Dangling }), params: []string{"count", "names"},
			transient: true,
			title:     "Objects without their owner would be deleted",
			finding:   "{subject}: {count} {object has|objects have} owners that are not in the data: {names}. The garbage collector would delete {count:it|them}.",
			repair:    "Check the list before the controller manager starts.",
			wrong:     "Starting the controller manager first.",
		},
	}
}
