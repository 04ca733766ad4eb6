package table

import (
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func apps() map[string]Kind {
	return map[string]Kind{
		"Deployment": deployments(), "ReplicaSet": replicaSets(), "DaemonSet": daemonSets(),
		"StatefulSet": kind(func(o *appsv1.StatefulSet, now clock) []any {
			names, images := containers(o.Spec.Template)
			return []any{o.Name, fmt.Sprintf("%d/%d", o.Status.ReadyReplicas, deref(o.Spec.Replicas, 1)), now.age(o.ObjectMeta), names, images}
		}, name(), text("Ready", "Number of the pod with ready state"), age(), wide(containerNames()), wide(containerImages())),
		"ControllerRevision": kind(func(o *appsv1.ControllerRevision, now clock) []any {
			return []any{o.Name, formatController(o), o.Revision, now.age(o.ObjectMeta)}
		}, name(), text("Controller", "Controller of the object"), text("Revision", doc(appsv1.ControllerRevision{}, "revision")), age()),
	}
}

func deployments() Kind {
	status := appsv1.DeploymentStatus{}
	return kind(func(o *appsv1.Deployment, now clock) []any {
		names, images := containers(o.Spec.Template)
		selector := "<invalid>"
		if s, err := metav1.LabelSelectorAsSelector(o.Spec.Selector); err == nil {
			selector = s.String()
		}
		return []any{
			o.Name, fmt.Sprintf("%d/%d", o.Status.ReadyReplicas, deref(o.Spec.Replicas, 1)), int64(o.Status.UpdatedReplicas),
			int64(o.Status.AvailableReplicas), now.age(o.ObjectMeta), names, images, selector,
		}
	}, name(), text("Ready", "Number of the pod with ready state"), text("Up-to-date", doc(status, "updatedReplicas")),
		text("Available", doc(status, "availableReplicas")), age(), wide(containerNames()), wide(containerImages()),
		wide(text("Selector", doc(appsv1.DeploymentSpec{}, "selector"))))
}

func replicaSets() Kind {
	spec, status := appsv1.ReplicaSetSpec{}, appsv1.ReplicaSetStatus{}
	return kind(func(o *appsv1.ReplicaSet, now clock) []any {
		return append([]any{
			o.Name, int64(deref(o.Spec.Replicas, 1)), int64(o.Status.Replicas), int64(o.Status.ReadyReplicas), now.age(o.ObjectMeta),
		}, templateCells(o.Spec.Template, o.Spec.Selector)...)
	}, name(), number("Desired", doc(spec, "replicas")), number("Current", doc(status, "replicas")), number("Ready", doc(status, "readyReplicas")),
		age(), wide(containerNames()), wide(containerImages()), wide(text("Selector", doc(spec, "selector"))))
}

func daemonSets() Kind {
	status := appsv1.DaemonSetStatus{}
	k := kind(func(o *appsv1.DaemonSet, now clock) []any {
		s := o.Status
		return append([]any{
			o.Name, int64(s.DesiredNumberScheduled), int64(s.CurrentNumberScheduled), int64(s.NumberReady), int64(s.UpdatedNumberScheduled),
			int64(s.NumberAvailable), labels.FormatLabels(o.Spec.Template.Spec.NodeSelector), now.age(o.ObjectMeta),
		}, templateCells(o.Spec.Template, o.Spec.Selector)...)
	}, name(), number("Desired", doc(status, "desiredNumberScheduled")), number("Current", doc(status, "currentNumberScheduled")),
		number("Ready", doc(status, "numberReady")), number("Up-to-date", doc(status, "updatedNumberScheduled")),
		number("Available", doc(status, "numberAvailable")), text("Node Selector", doc(corev1.PodSpec{}, "nodeSelector")), age(),
		wide(containerNames()), wide(containerImages()), wide(text("Selector", doc(appsv1.DaemonSetSpec{}, "selector"))))
	k.hiddenPrefix = "deprecated.daemonset.template.generation"
	return k
}

// formatController returns an object's controlling owner, formatted like "statefulset.apps/db".
func formatController(o metav1.Object) string {
	ref := metav1.GetControllerOfNoCopy(o)
	if ref == nil {
		return "<none>"
	}
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()
	return strings.TrimPrefix(strings.ToLower(kind.String())+"/"+ref.Name, "/")
}
