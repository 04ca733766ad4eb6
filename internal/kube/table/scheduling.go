package table

import (
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func scheduling() map[string]Kind {
	class := schedulingv1.PriorityClass{}
	return map[string]Kind{
		"PriorityClass": kind(func(o *schedulingv1.PriorityClass, now clock) []any {
			return []any{o.Name, int64(o.Value), o.GlobalDefault, now.age(o.ObjectMeta), string(deref(o.PreemptionPolicy, "PreemptLowerPriority"))}
		}, name(), number("Value", doc(class, "value")), flag("Global-Default", doc(class, "globalDefault")), age(),
			text("PreemptionPolicy", doc(class, "preemptionPolicy"))),
		"Workload": kind(func(o *metav1.PartialObjectMetadata, now clock) []any {
			return []any{o.Name, now.age(o.ObjectMeta)}
		}, name(), age()),
		"PodGroup": kind(podGroupCells, name(),
			text("Policy", "SchedulingPolicy defines the scheduling policy for this instance of the PodGroup. Controllers are expected to fill this field by copying it from a PodGroupTemplate. This field is immutable."),
			text("Workload", "Name of the referenced Workload object"), text("Status", "Status of the PodGroup"), age()),
	}
}

// podGroup holds the displayed fields of a scheduling.k8s.io/v1alpha2 PodGroup. That version was
// removed from k8s.io/api in Kubernetes 1.37.
type podGroup struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Policy struct {
			Gang *struct{} `json:"gang"`
		} `json:"schedulingPolicy"`
		Template *struct {
			Workload struct {
				Name string `json:"workloadName"`
			} `json:"workload"`
		} `json:"podGroupTemplateRef"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

func podGroupCells(o *podGroup, now clock) []any {
	policy, workload, status := "Basic", "<none>", "Pending"
	if o.Spec.Policy.Gang != nil {
		policy = "Gang"
	}
	if o.Spec.Template != nil {
		workload = o.Spec.Template.Workload.Name
	}
	for _, c := range o.Status.Conditions {
		if c.Type == "DisruptionTarget" {
			status = c.Reason
			break
		}
		switch {
		case c.Type == "PodGroupScheduled" && c.Status == metav1.ConditionTrue:
			status = "Scheduled"
		case c.Type == "PodGroupScheduled":
			status = "Unschedulable"
		}
	}
	return []any{o.Name, policy, workload, status, now.age(o.ObjectMeta)}
}
