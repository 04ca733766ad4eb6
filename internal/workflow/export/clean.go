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

// left tells why an object does not belong into a repository: something makes it by
// itself.
func left(o objects.Object, body map[string]any) recreate.Why {
	if why := recreate.Left(recreate.Object{Ref: ref(o), Body: body}, false); why != "" {
		return why
	}
	about, _ := body["metadata"].(map[string]any)
	owners, _ := about["ownerReferences"].([]any)
	for _, w := range owners {
		if owner, _ := w.(map[string]any); owner["controller"] == true {
			return recreate.WhyChild
		}
	}
	if given(about) {
		return recreate.WhyMade
	}
	return ""
}

// given tells what every API server makes when it starts, such as its roles, and nobody
// else has written since, by its own record.
func given(about map[string]any) bool {
	writers, _ := about["managedFields"].([]any)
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

// clean leaves of an object what "kubectl apply" takes on any cluster.
func clean(o objects.Object, body map[string]any) {
	recreate.Clean(recreate.Object{Ref: ref(o), Body: body})
	about, _ := body["metadata"].(map[string]any)
	delete(about, "ownerReferences") // they hold the uids of that cluster
	if notes, ok := about["annotations"].(map[string]any); ok {
		maps.DeleteFunc(notes, func(name string, _ any) bool {
			return name == "kubectl.kubernetes.io/last-applied-configuration" || strings.HasPrefix(name, "deployment.kubernetes.io/")
		})
		if len(notes) == 0 {
			delete(about, "annotations")
		}
	}
	spec, _ := body["spec"].(map[string]any)
	if o.Kind == "Service" && o.Group == "" && spec["clusterIP"] != "None" {
		for _, given := range []string{"clusterIP", "clusterIPs", "healthCheckNodePort"} {
			delete(spec, given)
		}
	}
}
