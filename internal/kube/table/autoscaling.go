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
		minReplicas := "<unset>"
		if o.Spec.MinReplicas != nil {
			minReplicas = fmt.Sprint(*o.Spec.MinReplicas)
		}
		return []any{
			o.Name, o.Spec.ScaleTargetRef.Kind + "/" + o.Spec.ScaleTargetRef.Name, scalingTargets(o), minReplicas,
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
		var status autoscalingv2.MetricStatus
		if i < len(o.Status.CurrentMetrics) {
			status = o.Status.CurrentMetrics[i]
		}
		all = append(all, scalingTarget(m, status))
	}
	return joinFirst(2, all, ", ")
}

// scalingTarget formats one metric as "current/target". The current value is used only if it is for
// the same metric type.
func scalingTarget(m autoscalingv2.MetricSpec, status autoscalingv2.MetricStatus) string {
	var current *autoscalingv2.MetricValueStatus
	switch {
	case m.External != nil:
		if status.External != nil {
			current = &status.External.Current
		}
		return formatTotalMetric(m.External.Target, current)
	case m.Object != nil:
		if status.Object != nil {
			current = &status.Object.Current
		}
		return formatTotalMetric(m.Object.Target, current)
	case m.Pods != nil:
		if status.Pods != nil {
			current = &status.Pods.Current
		}
		return formatPerPodMetric(m.Pods.Target, current)
	case m.Resource != nil:
		if status.Resource != nil {
			current = &status.Resource.Current
		}
		return fmt.Sprintf("%s: %s", m.Resource.Name, formatPerPodMetric(m.Resource.Target, current))
	case m.ContainerResource != nil:
		if status.ContainerResource != nil {
			current = &status.ContainerResource.Current
		}
		return fmt.Sprintf("%s: %s", m.ContainerResource.Name, formatPerPodMetric(m.ContainerResource.Target, current))
	}
	return "<unknown type>"
}

// formatTotalMetric formats a metric whose target is either a total or an average per Pod.
func formatTotalMetric(target autoscalingv2.MetricTarget, current *autoscalingv2.MetricValueStatus) string {
	currentText := "<unknown>"
	if target.AverageValue == nil {
		if current != nil {
			currentText = current.Value.String()
		}
		return currentText + "/" + target.Value.String()
	}
	if current != nil && current.AverageValue != nil {
		currentText = current.AverageValue.String()
	}
	return currentText + "/" + target.AverageValue.String() + " (avg)"
}

// formatPerPodMetric formats a per-Pod metric, either as a quantity or as a percentage of the Pods' requests.
func formatPerPodMetric(target autoscalingv2.MetricTarget, current *autoscalingv2.MetricValueStatus) string {
	currentText, targetText := "<unknown>", "<auto>"
	if target.AverageValue != nil {
		if current != nil {
			currentText = current.AverageValue.String()
		}
		return currentText + "/" + target.AverageValue.String()
	}
	if current != nil && current.AverageUtilization != nil {
		currentText = fmt.Sprintf("%d%%", *current.AverageUtilization)
	}
	if target.AverageUtilization != nil {
		targetText = fmt.Sprintf("%d%%", *target.AverageUtilization)
	}
	return currentText + "/" + targetText
}
