package table

import (
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func policy() map[string]Kind {
	return map[string]Kind{
		"PodDisruptionBudget": kind(func(o *policyv1.PodDisruptionBudget, now clock) []any {
			return []any{o.Name, formatDisruptionLimit(o.Spec.MinAvailable), formatDisruptionLimit(o.Spec.MaxUnavailable), int64(o.Status.DisruptionsAllowed), now.age(o.ObjectMeta)}
		}, name(), text("Min Available", "The minimum number of pods that must be available."),
			text("Max Unavailable", "The maximum number of pods that may be unavailable."),
			number("Allowed Disruptions", "Calculated number of pods that may be disrupted at this time."), age()),
	}
}

func formatDisruptionLimit(l *intstr.IntOrString) string {
	if l == nil {
		return "N/A"
	}
	return l.String()
}
