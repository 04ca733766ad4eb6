package table

import (
	"encoding/json"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/runtime"
)

// readAutoscaler accepts both autoscaling/v1 and v2. Older API servers store v1, which has fields
// only for CPU and keeps all other metrics in annotations (k8s.io/kubernetes
// pkg/apis/autoscaling/v1/conversion.go).
func readAutoscaler(obj runtime.Object) (*autoscalingv2.HorizontalPodAutoscaler, error) {
	_, isV1 := obj.(*autoscalingv1.HorizontalPodAutoscaler)
	if !isV1 && obj.GetObjectKind().GroupVersionKind().Version != "v1" {
		return convertTo[autoscalingv2.HorizontalPodAutoscaler](obj)
	}
	o, err := convertTo[autoscalingv1.HorizontalPodAutoscaler](obj)
	if err != nil {
		return nil, err
	}
	return autoscalerOfV1(o), nil
}

func autoscalerOfV1(o *autoscalingv1.HorizontalPodAutoscaler) *autoscalingv2.HorizontalPodAutoscaler {
	out := &autoscalingv2.HorizontalPodAutoscaler{ObjectMeta: o.ObjectMeta}
	out.Spec.ScaleTargetRef = autoscalingv2.CrossVersionObjectReference(o.Spec.ScaleTargetRef)
	out.Spec.MinReplicas, out.Spec.MaxReplicas = o.Spec.MinReplicas, o.Spec.MaxReplicas
	out.Status.CurrentReplicas = o.Status.CurrentReplicas
	var metrics []autoscalingv1.MetricSpec
	var current []autoscalingv1.MetricStatus
	// API servers also ignore an invalid annotation.
	_ = json.Unmarshal([]byte(o.Annotations["autoscaling.alpha.kubernetes.io/metrics"]), &metrics)
	_ = json.Unmarshal([]byte(o.Annotations["autoscaling.alpha.kubernetes.io/current-metrics"]), &current)
	cpu := o.Spec.TargetCPUUtilizationPercentage
	if cpu == nil && len(metrics) == 0 {
		cpu = new(int32(80)) // the default target
	}
	if cpu != nil {
		metrics = append(metrics, autoscalingv1.MetricSpec{Resource: &autoscalingv1.ResourceMetricSource{Name: "cpu", TargetAverageUtilization: cpu}})
	}
	if used := o.Status.CurrentCPUUtilizationPercentage; used != nil && len(current) == 0 {
		current = []autoscalingv1.MetricStatus{{Resource: &autoscalingv1.ResourceMetricStatus{Name: "cpu", CurrentAverageUtilization: used}}}
	}
	for _, m := range metrics {
		out.Spec.Metrics = append(out.Spec.Metrics, metricOfV1(m))
	}
	for _, m := range current {
		out.Status.CurrentMetrics = append(out.Status.CurrentMetrics, currentOfV1(m))
	}
	return out
}

func metricOfV1(m autoscalingv1.MetricSpec) (out autoscalingv2.MetricSpec) {
	switch {
	case m.External != nil:
		out.External = &autoscalingv2.ExternalMetricSource{Target: autoscalingv2.MetricTarget{Value: m.External.TargetValue, AverageValue: m.External.TargetAverageValue}}
	case m.Object != nil:
		out.Object = &autoscalingv2.ObjectMetricSource{Target: autoscalingv2.MetricTarget{Value: &m.Object.TargetValue, AverageValue: m.Object.AverageValue}}
	case m.Pods != nil:
		out.Pods = &autoscalingv2.PodsMetricSource{Target: autoscalingv2.MetricTarget{AverageValue: &m.Pods.TargetAverageValue}}
	case m.Resource != nil:
		r := m.Resource
		out.Resource = &autoscalingv2.ResourceMetricSource{
			Name: r.Name, Target: autoscalingv2.MetricTarget{AverageValue: r.TargetAverageValue, AverageUtilization: r.TargetAverageUtilization},
		}
	case m.ContainerResource != nil:
		r := m.ContainerResource
		out.ContainerResource = &autoscalingv2.ContainerResourceMetricSource{
			Name: r.Name, Target: autoscalingv2.MetricTarget{AverageValue: r.TargetAverageValue, AverageUtilization: r.TargetAverageUtilization},
		}
	}
	return out
}

func currentOfV1(m autoscalingv1.MetricStatus) (out autoscalingv2.MetricStatus) {
	switch {
	case m.External != nil:
		out.External = &autoscalingv2.ExternalMetricStatus{Current: autoscalingv2.MetricValueStatus{Value: &m.External.CurrentValue, AverageValue: m.External.CurrentAverageValue}}
	case m.Object != nil:
		out.Object = &autoscalingv2.ObjectMetricStatus{Current: autoscalingv2.MetricValueStatus{Value: &m.Object.CurrentValue, AverageValue: m.Object.AverageValue}}
	case m.Pods != nil:
		out.Pods = &autoscalingv2.PodsMetricStatus{Current: autoscalingv2.MetricValueStatus{AverageValue: &m.Pods.CurrentAverageValue}}
	case m.Resource != nil:
		r := m.Resource
		out.Resource = &autoscalingv2.ResourceMetricStatus{
			Current: autoscalingv2.MetricValueStatus{AverageValue: &r.CurrentAverageValue, AverageUtilization: r.CurrentAverageUtilization},
		}
	case m.ContainerResource != nil:
		r := m.ContainerResource
		out.ContainerResource = &autoscalingv2.ContainerResourceMetricStatus{
			Current: autoscalingv2.MetricValueStatus{AverageValue: &r.CurrentAverageValue, AverageUtilization: r.CurrentAverageUtilization},
		}
	}
	return out
}
