package staticpod

import (
	"maps"
	"strings"

	"go.yaml.in/yaml/v3"
)

// FromMirror returns a manifest for the decoded mirror pod of a static pod with the given name. Admission
// may have changed the mirror pod, so the manifest has the image that the kubelet reported, and never
// makes a start depend on a registry.
func FromMirror(name string, mirror map[string]any) ([]byte, error) {
	metadata, _ := mirror["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	spec, _ := mirror["spec"].(map[string]any)
	annotations, spec = maps.Clone(annotations), maps.Clone(spec)
	maps.DeleteFunc(annotations, func(key string, _ any) bool { return strings.HasPrefix(key, "kubernetes.io/config.") })
	delete(spec, "nodeName")
	status, _ := mirror["status"].(map[string]any)
	for field, statuses := range map[string]string{"containers": "containerStatuses", "initContainers": "initContainerStatuses"} {
		if containers, ok := spec[field].([]any); ok {
			reported, _ := status[statuses].([]any)
			spec[field] = asTheyRan(containers, reported)
		}
	}
	return encode(map[string]any{"apiVersion": "v1", "kind": "Pod", "spec": spec,
		"metadata": map[string]any{"name": name, "namespace": metadata["namespace"], "labels": metadata["labels"], "annotations": annotations}})
}

// asTheyRan undoes the usual changes that admission makes to containers.
func asTheyRan(containers, statuses []any) (out []any) {
	for _, c := range containers {
		container, ok := c.(map[string]any)
		if !ok {
			continue
		}
		container = maps.Clone(container)
		container["imagePullPolicy"] = "IfNotPresent"
		declared, _ := container["image"].(string)
		for _, s := range statuses {
			status, _ := s.(map[string]any)
			// A runtime may report an ID, or another tag of the same image.
			if ran, _ := status["image"].(string); status["name"] == container["name"] && Tag(ran) != "" && Tag(ran) == Tag(declared) {
				container["image"] = ran
			}
		}
		out = append(out, container)
	}
	return out
}

// AnonymousProbe returns the path that the kubelet requests, without credentials, to decide whether
// to restart the first container. It returns "" if there is none.
func AnonymousProbe(manifest []byte) string {
	var doc yaml.Node
	if yaml.Unmarshal(manifest, &doc) != nil {
		return ""
	}
	get := fieldOf(fieldOf(firstContainer(&doc), "livenessProbe"), "httpGet")
	if path := fieldOf(get, "path"); path != nil && fieldOf(get, "httpHeaders") == nil {
		return path.Value
	}
	return ""
}
