package table

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func core() map[string]Kind {
	return map[string]Kind{
		"Pod": pods(), "Node": nodes(), "Service": services(), "Endpoints": endpoints(), "Event": events(),
		"PersistentVolume": volumes(), "PersistentVolumeClaim": claims(),
		"PodTemplate": podTemplates(), "ReplicationController": replicationControllers(),
		"Namespace": kind(func(o *corev1.Namespace, now clock) []any {
			return []any{o.Name, string(o.Status.Phase), now.age(o.ObjectMeta)}
		}, name(), text("Status", "The status of the namespace"), age()),
		"Secret": kind(func(o *corev1.Secret, now clock) []any {
			return []any{o.Name, string(o.Type), int64(len(o.Data)), now.age(o.ObjectMeta)}
		}, name(), text("Type", doc(corev1.Secret{}, "type")), text("Data", doc(corev1.Secret{}, "data")), age()),
		"ConfigMap": kind(func(o *corev1.ConfigMap, now clock) []any {
			return []any{o.Name, int64(len(o.Data) + len(o.BinaryData)), now.age(o.ObjectMeta)}
		}, name(), text("Data", doc(corev1.ConfigMap{}, "data")), age()),
		"ServiceAccount": kind(func(o *corev1.ServiceAccount, now clock) []any {
			return []any{o.Name, now.age(o.ObjectMeta)}
		}, name(), age()),
		"ResourceQuota": kind(quotaCells, name(),
			text("Request", "Request represents a minimum amount of cpu/memory that a container may consume."),
			text("Limit", "Limits control the maximum amount of cpu/memory that a container may use independent of contention on the node."), age()),
		"ComponentStatus": kind(componentCells, name(), text("Status", "Status of the component conditions"),
			text("Message", "Message of the component conditions"), text("Error", "Error of the component conditions")),
	}
}

func quotaCells(o *corev1.ResourceQuota, now clock) []any {
	var requests, limits []string
	for _, r := range slices.Sorted(maps.Keys(o.Status.Hard)) {
		used, hard := o.Status.Used[r], o.Status.Hard[r]
		line := fmt.Sprintf("%s: %s/%s", r, used.String(), hard.String())
		if strings.HasPrefix(string(r), "limits.") {
			limits = append(limits, line)
		} else {
			requests = append(requests, line)
		}
	}
	return []any{o.Name, strings.Join(requests, ", "), strings.Join(limits, ", "), now.age(o.ObjectMeta)}
}

func componentCells(o *corev1.ComponentStatus, _ clock) []any {
	for _, c := range o.Conditions {
		if c.Type != corev1.ComponentHealthy {
			continue
		}
		status := "Unhealthy"
		if c.Status == corev1.ConditionTrue {
			status = "Healthy"
		}
		return []any{o.Name, status, c.Message, c.Error}
	}
	return []any{o.Name, "Unknown", "", ""}
}

func podTemplates() Kind {
	return kind(func(o *corev1.PodTemplate, _ clock) []any {
		names, images := containers(o.Template)
		return []any{o.Name, names, images, labels.FormatLabels(o.Template.Labels)}
	}, name(), containerNames(), containerImages(), text("Pod Labels", "The labels for the pod template."))
}

func replicationControllers() Kind {
	spec, status := corev1.ReplicationControllerSpec{}, corev1.ReplicationControllerStatus{}
	return kind(func(o *corev1.ReplicationController, now clock) []any {
		names, images := containers(deref(o.Spec.Template, corev1.PodTemplateSpec{}))
		return []any{
			o.Name, int64(deref(o.Spec.Replicas, 1)), int64(o.Status.Replicas), int64(o.Status.ReadyReplicas), now.age(o.ObjectMeta),
			names, images, labels.FormatLabels(o.Spec.Selector),
		}
	}, name(), number("Desired", doc(spec, "replicas")), number("Current", doc(status, "replicas")), number("Ready", doc(status, "readyReplicas")),
		age(), wide(containerNames()), wide(containerImages()), wide(text("Selector", doc(spec, "selector"))))
}

func containerNames() column {
	return text("Containers", "Names of each container in the template.")
}

func containerImages() column {
	return text("Images", "Images referenced by each container in the template.")
}

func containers(t corev1.PodTemplateSpec) (names, images string) {
	var n, i []string
	for _, c := range t.Spec.Containers {
		n, i = append(n, c.Name), append(i, c.Image)
	}
	return strings.Join(n, ","), strings.Join(i, ",")
}

// templateCells returns the last cells of a workload's row: containers, images and selector.
func templateCells(t corev1.PodTemplateSpec, selector *metav1.LabelSelector) []any {
	names, images := containers(t)
	return []any{names, images, metav1.FormatLabelSelector(selector)}
}
