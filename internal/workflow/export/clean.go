package export

import (
	"maps"
	"strings"

	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func ref(o objects.Object) recreate.Ref {
	return recreate.Ref{Group: o.Group, Version: o.Version, Resource: o.Resource, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
}

// skipReason returns why an object does not belong in an export, or "". Objects that the cluster
// creates by itself are skipped.
func skipReason(o objects.Object, body map[string]any) recreate.Why {
	if why := recreate.SkipReason(recreate.Object{Ref: ref(o), Body: body}, false); why != "" {
		return why
	}
	metadata, _ := body["metadata"].(map[string]any)
	owners, _ := metadata["ownerReferences"].([]any)
	for _, w := range owners {
		if owner, _ := w.(map[string]any); owner["controller"] == true {
			return recreate.WhyChild
		}
	}
	if isBootstrapped(metadata) {
		return recreate.WhyAutomatic
	}
	return ""
}

// isBootstrapped reports whether an object, such as a default role, was created by the API server at
// startup and has no other field manager.
func isBootstrapped(metadata map[string]any) bool {
	writers, _ := metadata["managedFields"].([]any)
	for _, w := range writers {
		entry, _ := w.(map[string]any)
		switch entry["manager"] {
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
	recreate.Clean(recreate.Object{Ref: ref(o), Body: body})
	metadata, _ := body["metadata"].(map[string]any)
	delete(metadata, "ownerReferences") // they contain UIDs from the source cluster
	if annotations, ok := metadata["annotations"].(map[string]any); ok {
		maps.DeleteFunc(annotations, func(name string, _ any) bool {
			return name == "kubectl.kubernetes.io/last-applied-configuration" || strings.HasPrefix(name, "deployment.kubernetes.io/")
		})
		if len(annotations) == 0 {
			delete(metadata, "annotations")
		}
	}
	spec, _ := body["spec"].(map[string]any)
	if o.Kind == "Service" && o.Group == "" && spec["clusterIP"] != "None" {
		for _, given := range []string{"clusterIP", "clusterIPs", "healthCheckNodePort"} {
			delete(spec, given)
		}
	}
}
