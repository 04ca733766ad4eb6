package recreate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// The ranks that follow those of the objects which others refer to. What admits pods precedes the
// workloads, except those that it needs itself. Other webhooks come last, because they could reject anything.
const (
	rankOthers = iota + 10
	rankQuotas
	rankServers
	rankPodAdmission
	rankWorkloads
	rankLate
	rankOtherAdmission
)

// rank returns an object's position in the creation order.
func rank(o Object) int {
	for i, kinds := range [][]string{
		{"apiextensions.k8s.io/CustomResourceDefinition"},
		{"/Namespace"},
		{"scheduling.k8s.io/PriorityClass", "storage.k8s.io/StorageClass", "node.k8s.io/RuntimeClass", "networking.k8s.io/IngressClass", "storage.k8s.io/CSIDriver", "/LimitRange"},
		{"/PersistentVolume", "/ServiceAccount", worklist.SnapshotGroup + "/VolumeSnapshotContent"},
		{"/Secret", "/ConfigMap", worklist.SnapshotGroup + "/VolumeSnapshot"},
		{"/PersistentVolumeClaim", "rbac.authorization.k8s.io/ClusterRole", "rbac.authorization.k8s.io/Role"},
		{"rbac.authorization.k8s.io/ClusterRoleBinding", "rbac.authorization.k8s.io/RoleBinding", "networking.k8s.io/NetworkPolicy", "policy/PodDisruptionBudget"},
		{"/Service"},
	} {
		if o.Is(kinds...) {
			return i
		}
	}
	isSystem := o.InSystemNamespace() || o.Is("apps/DaemonSet") && o.PodSpec()["hostNetwork"] == true // such as DNS and the CNI
	isPolicyBinding := o.IsAdmission() && strings.HasSuffix(o.Kind, "Binding")                        // it has no effect without its policy
	switch {
	case o.IsQuota():
		return rankQuotas
	case o.IsWorkload() && isSystem:
		return rankServers
	case AdmitsPods(o), isPolicyBinding:
		return rankPodAdmission
	case o.IsWorkload():
		return rankWorkloads
	case o.Is("apiregistration.k8s.io/APIService"):
		return rankLate
	case o.IsAdmission():
		return rankOtherAdmission
	}
	return rankOthers
}

// Selected is what Order needs to know of an object.
type Selected struct {
	worklist.Ref
	owners, calls []worklist.Need
	rank          int
	// labels are those of a workload's pods, or those that a Service selects.
	labels map[string]any
}

// Select returns the Selected of an object. It does not retain the object's content.
func Select(o Object) Selected {
	// A StatefulSet that came before its PVCs would create empty ones.
	before := slices.DeleteFunc(Owners(o), func(w worklist.Need) bool { return w.Kind == "StatefulSet" && o.Is("/PersistentVolumeClaim") })
	labels := edit.Map(o.template(), "metadata", "labels")
	if o.Is("/Service") {
		labels = edit.Map(o.Body, "spec", "selector")
	}
	return Selected{o.Ref, before, CalledServices(o), rank(o), labels}
}

// EachServer visits each webhook configuration and APIService with each workload that serves it.
func EachServer(all []Selected, visit func(caller, server *Selected)) {
	for i, caller := range all {
		for _, name := range caller.calls {
			service := slices.IndexFunc(all, func(s Selected) bool { return s.ID() == name })
			for k := range all {
				if service >= 0 && all[service].selects(all[k]) {
					visit(&all[i], &all[k])
				}
			}
		}
	}
}

func (s Selected) selects(workload Selected) bool {
	for name, value := range s.labels {
		if !equalJSON(workload.labels[name], value) {
			return false
		}
	}
	return len(s.labels) > 0 && s.Namespace == workload.Namespace && workload.IsWorkload()
}

// rankAroundAdmission moves the servers of pod webhooks ahead of them. It moves the dependents of a workload
// back to it, because they would otherwise pull it ahead of quotas and webhooks.
func rankAroundAdmission(all []Selected) {
	EachServer(all, func(caller, server *Selected) {
		if caller.rank == rankPodAdmission {
			server.rank = rankServers
		}
	})
	workloads := map[worklist.Need]int{}
	for _, o := range all {
		if o.IsWorkload() {
			workloads[o.ID()] = o.rank
		}
	}
	for i, o := range all {
		for _, w := range o.owners {
			all[i].rank = max(all[i].rank, workloads[w])
		}
	}
}

// Order returns the creation order: owners before their dependents, and referenced objects before
// those that refer to them. It reorders its argument.
func Order(all []Selected) []worklist.Ref {
	rankAroundAdmission(all)
	slices.SortFunc(all, func(a, b Selected) int { return cmp.Or(cmp.Compare(a.rank, b.rank), Compare(a.Ref, b.Ref)) })
	indexOf := map[worklist.Need]int{}
	for i, o := range all {
		indexOf[o.ID()] = i
	}
	out := make([]worklist.Ref, 0, len(all))
	visited := make([]bool, len(all))
	var appendAfterOwners func(int)
	appendAfterOwners = func(i int) {
		if visited[i] {
			return
		}
		visited[i] = true
		for _, w := range all[i].owners {
			if k, there := indexOf[w]; there {
				appendAfterOwners(k)
			}
		}
		out = append(out, all[i].Ref)
	}
	for i := range all {
		appendAfterOwners(i)
	}
	return out
}
