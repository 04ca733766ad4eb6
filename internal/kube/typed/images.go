package typed

import (
	"bytes"
	"encoding/json"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/kube"
)

// Images returns the distinct container images of a stored Pod or Pod template, in order. It
// returns nil for other objects and for unreadable values. It supports custom resources that have a
// template at the same path as a Deployment.
func Images(value []byte) []string {
	var spec corev1.PodSpec
	if bytes.HasPrefix(value, []byte(kube.PrefixProtobuf)) {
		var envelope runtime.Unknown
		if envelope.Unmarshal(value[len(kube.PrefixProtobuf):]) == nil {
			spec = podSpecInProtobuf(envelope.Kind, envelope.Raw)
		}
	} else {
		spec = podSpecInJSON(value)
	}
	var out []string
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		if c.Image != "" && !slices.Contains(out, c.Image) {
			out = append(out, c.Image)
		}
	}
	return out
}

// podSpecInProtobuf returns the Pod spec of a built-in kind that has one. Kind names are unique among the
// types stored as protobuf, so the group is not needed.
func podSpecInProtobuf(kind string, raw []byte) corev1.PodSpec {
	switch kind {
	case "Pod":
		return specIn(raw, func(o *corev1.Pod) corev1.PodSpec { return o.Spec })
	case "PodTemplate":
		return specIn(raw, func(o *corev1.PodTemplate) corev1.PodSpec { return o.Template.Spec })
	case "ReplicationController":
		return specIn(raw, func(o *corev1.ReplicationController) corev1.PodSpec {
			if o.Spec.Template == nil {
				return corev1.PodSpec{}
			}
			return o.Spec.Template.Spec
		})
	case "Deployment":
		return specIn(raw, func(o *appsv1.Deployment) corev1.PodSpec { return o.Spec.Template.Spec })
	case "ReplicaSet":
		return specIn(raw, func(o *appsv1.ReplicaSet) corev1.PodSpec { return o.Spec.Template.Spec })
	case "StatefulSet":
		return specIn(raw, func(o *appsv1.StatefulSet) corev1.PodSpec { return o.Spec.Template.Spec })
	case "DaemonSet":
		return specIn(raw, func(o *appsv1.DaemonSet) corev1.PodSpec { return o.Spec.Template.Spec })
	case "Job":
		return specIn(raw, func(o *batchv1.Job) corev1.PodSpec { return o.Spec.Template.Spec })
	case "CronJob":
		return specIn(raw, func(o *batchv1.CronJob) corev1.PodSpec { return o.Spec.JobTemplate.Spec.Template.Spec })
	}
	return corev1.PodSpec{}
}

// specIn decodes protobuf as a T and returns the Pod spec that spec picks from it, or an empty one.
func specIn[T any, P interface {
	*T
	Unmarshal([]byte) error
}](raw []byte, spec func(P) corev1.PodSpec) corev1.PodSpec {
	o := P(new(T))
	if o.Unmarshal(raw) != nil {
		return corev1.PodSpec{}
	}
	return spec(o)
}

func podSpecInJSON(value []byte) corev1.PodSpec {
	type template struct{ Spec corev1.PodSpec }
	var o struct {
		Kind string
		Spec struct {
			Template    template
			JobTemplate struct{ Spec struct{ Template template } }
		}
	}
	if json.Unmarshal(value, &o) != nil {
		return corev1.PodSpec{}
	}
	switch o.Kind {
	case "Pod":
		var pod template
		if json.Unmarshal(value, &pod) != nil {
			return corev1.PodSpec{}
		}
		return pod.Spec
	case "CronJob":
		return o.Spec.JobTemplate.Spec.Template.Spec
	}
	return o.Spec.Template.Spec
}
