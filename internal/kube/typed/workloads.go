package typed

import (
	"bytes"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// IsJobActive reports whether a stored Job is neither finished nor suspended.
func IsJobActive(value []byte) (bool, error) {
	var j batchv1.Job
	if err := kube.Unmarshal(value, &j); err != nil {
		return false, err
	}
	if j.Spec.Suspend != nil && *j.Spec.Suspend || j.Status.CompletionTime != nil {
		return false, nil
	}
	for _, c := range j.Status.Conditions {
		if (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue {
			return false, nil
		}
	}
	return true, nil
}

// IsCronJobActive reports whether a stored CronJob is not suspended.
func IsCronJobActive(value []byte) (bool, error) {
	var j batchv1.CronJob
	if err := kube.Unmarshal(value, &j); err != nil {
		return false, err
	}
	return j.Spec.Suspend == nil || !*j.Spec.Suspend, nil
}

// CanScale reports whether a stored HorizontalPodAutoscaler has more maximum than minimum replicas.
func CanScale(value []byte) (bool, error) {
	var h autoscalingv2.HorizontalPodAutoscaler
	if err := kube.Unmarshal(value, &h); err != nil {
		return false, err
	}
	minReplicas := int32(1)
	if h.Spec.MinReplicas != nil {
		minReplicas = *h.Spec.MinReplicas
	}
	return h.Spec.MaxReplicas > minReplicas, nil
}

// PodNode returns the node that a stored Pod is bound to, and whether the Pod should be running,
// meaning that it has neither succeeded nor failed.
func PodNode(value []byte) (node string, runs bool, err error) {
	ended := func(phase string) bool {
		return phase == string(corev1.PodSucceeded) || phase == string(corev1.PodFailed)
	}
	if bytes.HasPrefix(value, []byte(kube.PrefixProtobuf)) {
		node, phase, err := kube.DecodePodPlacement(value)
		if err != nil {
			return "", false, i18n.Errorf("read stored pod: %w", err)
		}
		return node, !ended(phase), nil
	}
	var p corev1.Pod
	if err := kube.Unmarshal(value, &p); err != nil {
		return "", false, err
	}
	return p.Spec.NodeName, !ended(string(p.Status.Phase)), nil
}
