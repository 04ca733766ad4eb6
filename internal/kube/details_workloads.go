package kube

import (
	"bytes"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// JobRuns tells whether a stored Job would go on: neither finished nor
// suspended.
func JobRuns(value []byte) (bool, error) {
	var j batchv1.Job
	if err := into(value, &j); err != nil {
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

// CronJobRuns tells whether a stored CronJob is not suspended.
func CronJobRuns(value []byte) (bool, error) {
	var j batchv1.CronJob
	if err := into(value, &j); err != nil {
		return false, err
	}
	return j.Spec.Suspend == nil || !*j.Spec.Suspend, nil
}

// Scales tells of a stored HorizontalPodAutoscaler whether it may change the
// number of pods: it has room between its bounds.
func Scales(value []byte) (bool, error) {
	var h autoscalingv2.HorizontalPodAutoscaler
	if err := into(value, &h); err != nil {
		return false, err
	}
	least := int32(1)
	if h.Spec.MinReplicas != nil {
		least = *h.Spec.MinReplicas
	}
	return h.Spec.MaxReplicas > least, nil
}

// PodNode gives the node that a stored pod is bound to, and whether the pod
// ought to run: one that has ended does not.
func PodNode(value []byte) (node string, runs bool, err error) {
	ended := func(phase string) bool {
		return phase == string(corev1.PodSucceeded) || phase == string(corev1.PodFailed)
	}
	if bytes.HasPrefix(value, []byte(prefixProtobuf)) {
		node, phase, err := podNode(value)
		if err != nil {
			return "", false, i18n.Errorf("read stored pod: %w", err)
		}
		return node, !ended(phase), nil
	}
	var p corev1.Pod
	if err := into(value, &p); err != nil {
		return "", false, err
	}
	return p.Spec.NodeName, !ended(string(p.Status.Phase)), nil
}
