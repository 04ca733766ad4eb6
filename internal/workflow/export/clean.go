package export

import (
	"maps"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// skipReason returns why an object does not belong in an export, or "". Objects that the cluster
// creates by itself are skipped.
func skipReason(o objects.Object, body map[string]any) recreate.Why {
	if why := recreate.SkipReason(recreate.Object{Ref: o.Ref, Body: body}, false); why != "" {
		return why
	}
	for _, owner := range edit.List(body, "metadata", "ownerReferences") {
		if edit.Get(owner, "controller") == true {
			return recreate.WhyChild
		}
	}
	if isBootstrapped(body) {
		return recreate.WhyAutomatic
	}
	return ""
}

// isBootstrapped reports whether an object, such as a default role, was created by the API server at
// startup and has no other field manager.
func isBootstrapped(body map[string]any) bool {
	writers := edit.List(body, "metadata", "managedFields")
	for _, w := range writers {
		switch edit.Text(w, "manager") {
		case "kube-apiserver", "clusterrole-aggregation-controller", "api-priority-and-fairness-config-producer-v1", "api-priority-and-fairness-config-consumer-v1",
			"kubernetes-service-cidr-controller":
		default:
			return false
		}
	}
	return len(writers) > 0
}

// clean removes the fields that are specific to one cluster, so that "kubectl apply" works on any
// other.
func clean(o objects.Object, body map[string]any) {
	recreate.Clean(recreate.Object{Ref: o.Ref, Body: body})
	metadata := edit.Map(body, "metadata")
	delete(metadata, "ownerReferences") // they contain UIDs from the source cluster
	if annotations, ok := metadata["annotations"].(map[string]any); ok {
		maps.DeleteFunc(annotations, func(name string, _ any) bool {
			return name == "kubectl.kubernetes.io/last-applied-configuration" || strings.HasPrefix(name, "deployment.kubernetes.io/")
		})
		if len(annotations) == 0 {
			delete(metadata, "annotations")
		}
	}
	spec := edit.Map(body, "spec")
	if o.Kind == "Service" && o.Group == "" && spec["clusterIP"] != "None" {
		for _, given := range []string{"clusterIP", "clusterIPs", "healthCheckNodePort"} {
			delete(spec, given)
		}
	}
}
