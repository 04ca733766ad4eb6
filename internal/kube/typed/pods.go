package typed

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// Pod is the readiness of a Pod.
type Pod struct {
	Namespace, Name, Node string
	// Ready is the Ready condition, which Services and controllers use. ContainersReady is the
	// kubelet's own view: all containers are ready and all readiness gates are satisfied.
	Ready, ContainersReady bool
	// AwaitsProbes is true for a static pod on the host's network whose containers all run, but are not all ready,
	// if plain HTTP requests decide that.
	AwaitsProbes bool
	// Changed is the last transition time of the Ready condition.
	Changed time.Time
	// Why is the most specific reason that the Pod reports for not being ready.
	Why string
}

// ID returns NAMESPACE/NAME.
func (p Pod) ID() string { return p.Namespace + "/" + p.Name }

// PodOf returns the readiness of o. ok is false if it has terminated or is being deleted.
func PodOf(o *corev1.Pod) (p Pod, ok bool) {
	if o.DeletionTimestamp != nil || o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed {
		return Pod{}, false
	}
	p = Pod{Namespace: o.Namespace, Name: o.Name, Node: o.Spec.NodeName, Why: string(o.Status.Phase)}
	conditionTrue := map[corev1.PodConditionType]bool{}
	for _, c := range o.Status.Conditions {
		conditionTrue[c.Type] = c.Status == corev1.ConditionTrue
		if c.Type == corev1.PodReady {
			p.Ready, p.Changed = conditionTrue[c.Type], c.LastTransitionTime.Time
			if c.Reason != "" {
				p.Why = c.Reason
			}
		}
	}
	p.ContainersReady = conditionTrue[corev1.ContainersReady]
	for _, g := range o.Spec.ReadinessGates {
		p.ContainersReady = p.ContainersReady && conditionTrue[g.ConditionType]
	}
	_, static := o.Annotations[corev1.MirrorPodAnnotationKey]
	p.AwaitsProbes = static && o.Spec.HostNetwork && !conditionTrue[corev1.ContainersReady] && len(o.Spec.ReadinessGates) == 0 &&
		len(o.Status.ContainerStatuses) == len(o.Spec.Containers) && hasOnlyPlainProbes(o.Spec)
	for _, s := range o.Status.ContainerStatuses {
		p.AwaitsProbes = p.AwaitsProbes && s.State.Running != nil
		if w := s.State.Waiting; w != nil && w.Reason != "" {
			p.Why = w.Reason
		}
	}
	return p, true
}

// hasOnlyPlainProbes reports whether a pod has startup or readiness probes, and each is one HTTP request without headers.
func hasOnlyPlainProbes(spec corev1.PodSpec) (found bool) {
	for _, c := range spec.Containers {
		for _, p := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe} {
			if p != nil && (p.HTTPGet == nil || p.SuccessThreshold > 1 || len(p.HTTPGet.HTTPHeaders) > 0) {
				return false
			}
			found = found || p != nil
		}
	}
	return found
}

// StoredPod decodes a stored Pod. ok is false if it has terminated or is being deleted.
func StoredPod(value []byte) (p Pod, ok bool, err error) {
	var o corev1.Pod
	if err := kube.Unmarshal(value, &o); err != nil {
		return Pod{}, false, err
	}
	p, ok = PodOf(&o)
	return p, ok, nil
}
