package table

import (
	"fmt"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
)

func autoscaling() map[string]Kind {
	scaleName := name()
	scaleName.Format = ""
	return map[string]Kind{
		"HorizontalPodAutoscaler": autoscalers(),
		"Scale": kind(func(o *autoscalingv1.Scale, now clock) []any {
			return []any{o.Name, int64(o.Spec.Replicas), int64(o.Status.Replicas), now.age(o.ObjectMeta)}
		}, scaleName, number("Desired", doc(autoscalingv1.ScaleSpec{}, "replicas")), number("Available", doc(autoscalingv1.ScaleStatus{}, "replicas")), age()),
	}
}

func autoscalers() Kind {
	spec := autoscalingv2.HorizontalPodAutoscalerSpec{}
	k := kindOf(readAutoscaler, func(o *autoscalingv2.HorizontalPodAutoscaler, now clock) []any {
		least := "<unset>"
		if o.Spec.MinReplicas != nil {
			least = fmt.Sprint(*o.Spec.MinReplicas)
		}
		return []any{
			o.Name, o.Spec.ScaleTargetRef.Kind + "/" + o.Spec.ScaleTargetRef.Name, scalingTargets(o), least,
			int64(o.Spec.MaxReplicas), int64(o.Status.CurrentReplicas), now.age(o.ObjectMeta),
		}
	}, name(), text("Reference", doc(spec, "scaleTargetRef")), text("Targets", doc(spec, "metrics")), text("MinPods", doc(spec, "minReplicas")),
		text("MaxPods", doc(spec, "maxReplicas")), text("Replicas", doc(autoscalingv2.HorizontalPodAutoscalerStatus{}, "currentReplicas")), age())
	k.hiddenPrefix = "autoscaling.alpha.kubernetes.io/"
	return k
}

func scalingTargets(o *autoscalingv2.HorizontalPodAutoscaler) string {
	if len(o.Spec.Metrics) == 0 {
		return "<none>"
	}
	var all []string
	for i, m := range o.Spec.Metrics {
		var now autoscalingv2.MetricStatus
		if i < len(o.Status.CurrentMetrics) {
			now = o.Status.CurrentMetrics[i]
		}
		all = append(all, scalingTarget(m, now))
	}
	return joinFirst(2, all, ", ")
}

// scalingTarget formats one metric as "current/target". The current value is used only if it is for
// the same metric type.
func scalingTarget(m autoscalingv2.MetricSpec, now autoscalingv2.MetricStatus) string {
	var current *autoscalingv2.MetricValueStatus
	switch {
	case m.External != nil:
		if now.External != nil {
			current = &now.External.Current
		}
		return amount(m.External.Target, current)
	case m.Object != nil:
		if now.Object != nil {
			current = &now.Object.Current
		}
		return amount(m.Object.Target, current)
	case m.Pods != nil:
		if now.Pods != nil {
			current = &now.Pods.Current
		}
		return average(m.Pods.Target, current)
	case m.Resource != nil:
		if now.Resource != nil {
			current = &now.Resource.Current
		}
		return fmt.Sprintf("%s: %s", m.Resource.Name, average(m.Resource.Target, current))
	case m.ContainerResource != nil:
		if now.ContainerResource != nil {
			current = &now.ContainerResource.Current
		}
		return fmt.Sprintf("%s: %s", m.ContainerResource.Name, average(m.ContainerResource.Target, current))
	}
	return "<unknown type>"
}

// amount formats a metric whose target is either a total or an average per Pod.
func amount(target autoscalingv2.MetricTarget, current *autoscalingv2.MetricValueStatus) string {
	now := "<unknown>"
	if target.AverageValue == nil {
		if current != nil {
			now = current.Value.String()
		}
		return now + "/" + target.Value.String()
	}
	if current != nil && current.AverageValue != nil {
		now = current.AverageValue.String()
	}
	return now + "/" + target.AverageValue.String() + " (avg)"
}

// average formats a per-Pod metric, either as a quantity or as a percentage of the Pods' requests.
func average(target autoscalingv2.MetricTarget, current *autoscalingv2.MetricValueStatus) string {
	now, want := "<unknown>", "<auto>"
	if target.AverageValue != nil {
		if current != nil {
			now = current.AverageValue.String()
		}
		return now + "/" + target.AverageValue.String()
	}
	if current != nil && current.AverageUtilization != nil {
		now = fmt.Sprintf("%d%%", *current.AverageUtilization)
	}
	if target.AverageUtilization != nil {
		want = fmt.Sprintf("%d%%", *target.AverageUtilization)
	}
	return now + "/" + want
}
