package recreate

import (
	"cmp"
	"slices"
)

// rank is when a kind's turn is: what is referred to comes before what refers to it.
// Quotas come late, because they refuse everything until they have counted, and what can
// refuse all others comes last.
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

// Order puts objects into the order in which they are to be made: owners before what they
// own, what is referred to before what refers to it.
func Order(all []Object) []Object {
	sorted := slices.Clone(all)
	slices.SortStableFunc(sorted, func(a, b Object) int { return cmp.Or(cmp.Compare(rank(a.Ref), rank(b.Ref)), Compare(a.Ref, b.Ref)) })
	at := map[Need]int{}
	for i, o := range sorted {
		at[o.ID()] = i
	}
	out := make([]Object, 0, len(all))
	begun := make([]bool, len(sorted))
	var take func(int)
	take = func(i int) {
		if begun[i] {
			return
		}
		begun[i] = true
		for _, w := range owners(sorted[i].Body, sorted[i].Namespace) {
			for _, namespace := range []string{w.Namespace, ""} { // an owner lies beside it, or in no namespace
				if k, there := at[Need{w.Group, w.Kind, namespace, w.Name}]; there {
					take(k)
				}
			}
		}
		out = append(out, sorted[i])
	}
	for i := range sorted {
		take(i)
	}
	return out
}
