package kube

import "strings"

// ResourcePath returns the key prefix of a resource's objects, relative to /registry/ (k8s.io/kubernetes
// pkg/kubeapiserver/default_storage_factory_builder.go). It includes the group for custom
// resources, and for CRDs and APIServices, whose servers used to be separate binaries.
func ResourcePath(group, resource string) string {
	switch group {
	case "":
		switch resource {
		case "replicationcontrollers":
			return "controllers"
		case "endpoints":
			return "services/endpoints"
		case "services":
			return "services/specs"
		case "nodes":
			return "minions"
		}
	case "networking.k8s.io", "policy", "extensions":
		switch resource {
		case "ingresses":
			return "ingress"
		case "podsecuritypolicies":
			return "podsecuritypolicy"
		}
	case "apiextensions.k8s.io", "apiregistration.k8s.io":
		return group + "/" + resource
	}
	if !strings.Contains(group, ".") || IsBuiltinGroup(group) {
		return strings.ToLower(resource)
	}
	return group + "/" + resource
}

// IsBuiltinGroup distinguishes the built-in k8s.io groups from those of CRDs, which can also end in
// k8s.io.
func IsBuiltinGroup(group string) bool {
	switch group {
	case "admissionregistration.k8s.io", "auditregistration.k8s.io", "authentication.k8s.io", "authorization.k8s.io", "certificates.k8s.io", "coordination.k8s.io", "discovery.k8s.io", "events.k8s.io", "flowcontrol.apiserver.k8s.io", "internal.apiserver.k8s.io", "lifecycle.k8s.io", "networking.k8s.io", "node.k8s.io", "rbac.authorization.k8s.io", "resource.k8s.io", "scheduling.k8s.io", "storage.k8s.io", "storagemigration.k8s.io":
		return true
	}
	return false
}
