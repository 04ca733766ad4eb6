package recreate

import (
	"slices"
	"strings"
)

// combinedManager is the field manager of all Kubernetes components in k3s, which are one program.
const combinedManager = "k3s"

// isComponent reports whether a field manager is a component of Kubernetes.
func isComponent(manager string) bool {
	return strings.HasPrefix(manager, "kube-") || manager == combinedManager
}

// IsControlPlane reports whether a field manager belongs to the control plane.
func IsControlPlane(manager string) bool { return isComponent(manager) || bootstraps(manager, "") }

// bootstraps reports whether a field manager writes objects of this kind in every new cluster.
func bootstraps(manager, kind string) bool {
	name, _, _ := strings.Cut(manager, "@") // a supervisor appends its node's name
	switch name {
	case "kube-apiserver", "clusterrole-aggregation-controller", "api-priority-and-fairness-config-producer-v1", "api-priority-and-fairness-config-consumer-v1",
		"kubernetes-service-cidr-controller", "k3s-supervisor", "rke2-supervisor":
		return true
	case combinedManager: // also the controllers, whose objects, such as a StatefulSet's PVCs, must be kept
		return slices.Contains([]string{"ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "Namespace", "PriorityClass",
			"ServiceCIDR", "Service", "EndpointSlice", "ConfigMap"}, kind)
	}
	return false
}
