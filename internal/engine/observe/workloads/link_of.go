package workloads

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// LinkOf returns the link that a DaemonSet with this pod spec provides, or "" if it provides none.
func LinkOf(podSpec map[string]any) cluster.LinkName {
	var spec corev1.PodSpec
	if runtime.DefaultUnstructuredConverter.FromUnstructured(podSpec, &spec) != nil {
		return ""
	}
	return linkOf(spec)
}
