package recreate

import (
	"cmp"
	"slices"
)

// rank returns a kind's position in the creation order. Referenced objects come before those that
// refer to them. Quotas come late, because they reject everything until their usage is computed.
// Admission webhooks and policies come last, because they could reject any other object.
func rank(r Ref) int {
	for i, kinds := range [][]string{
		{"apiextensions.k8s.io/CustomResourceDefinition"},
		{"/Namespace"},
		{"scheduling.k8s.io/PriorityClass", "storage.k8s.io/StorageClass", "node.k8s.io/RuntimeClass", "networking.k8s.io/IngressClass", "storage.k8s.io/CSIDriver", "/LimitRange"},
		{"/PersistentVolume"},
		{"/ServiceAccount", "/Secret", "/ConfigMap"},
		{"/PersistentVolumeClaim", "rbac.authorization.k8s.io/ClusterRole", "rbac.authorization.k8s.io/Role"},
		{"rbac.authorization.k8s.io/ClusterRoleBinding", "rbac.authorization.k8s.io/RoleBinding", "networking.k8s.io/NetworkPolicy", "policy/PodDisruptionBudget"},
		{"/Service"},
	} {
		if r.is(kinds...) {
			return i
		}
	}
	const others, workloads, late, last = 10, 11, 12, 13
	switch {
	case r.is("/Pod", "apps/Deployment", "apps/StatefulSet", "apps/DaemonSet", "apps/ReplicaSet", "/ReplicationController", "batch/Job", "batch/CronJob"):
		return workloads
	case r.is("/ResourceQuota", "autoscaling/HorizontalPodAutoscaler", "networking.k8s.io/Ingress", "apiregistration.k8s.io/APIService"):
		return late
	case r.Group == "admissionregistration.k8s.io":
		return last
	}
	return others
}

// Order sorts objects into creation order: owners before their dependents, and referenced objects
// before those that refer to them.
func Order(all []Object) []Object {
	sorted := slices.Clone(all)
	slices.SortStableFunc(sorted, func(a, b Object) int { return cmp.Or(cmp.Compare(rank(a.Ref), rank(b.Ref)), Compare(a.Ref, b.Ref)) })
	indexOf := map[Need]int{}
	for i, o := range sorted {
		indexOf[o.ID()] = i
	}
	out := make([]Object, 0, len(all))
	visited := make([]bool, len(sorted))
	var appendAfterOwners func(int)
	appendAfterOwners = func(i int) {
		if visited[i] {
			return
		}
		visited[i] = true
		for _, w := range owners(sorted[i].Body, sorted[i].Namespace) {
			for _, namespace := range []string{w.Namespace, ""} { // an owner is in the same namespace or cluster-scoped
				if k, there := indexOf[Need{w.Group, w.Kind, namespace, w.Name}]; there {
					appendAfterOwners(k)
				}
			}
		}
		out = append(out, sorted[i])
	}
	for i := range sorted {
		appendAfterOwners(i)
	}
	return out
}
