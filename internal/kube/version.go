package kube

import "fmt"

// Minor returns the minor number of a Kubernetes version such as "v1.23.6-eks-1", or 0 if it has none.
func Minor(version string) (minor int) {
	_, _ = fmt.Sscanf(version, "v1.%d", &minor)
	return minor
}

// RemovedInMinor returns the Kubernetes 1.x minor version from which API servers can no longer
// decode an API version from storage, or 0 if they still can. That happens long after they stop
// serving it, if ever, because old versions stay in the storage codec (k8s.io/kubernetes
// pkg/apis/*/install) and in k8s.io/api.
func RemovedInMinor(group, version string) int {
	switch group + "/" + version {
	case "storagemigration.k8s.io/v1alpha1":
		return 35
	case "autoscaling/v2beta1", "autoscaling/v2beta2", "scheduling.k8s.io/v1alpha1":
		return 36
	case "scheduling.k8s.io/v1alpha2":
		return 37
	}
	return 0
}
