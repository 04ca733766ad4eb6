package recreate

import (
	"maps"
	"strings"
)

// Clean takes out of a stored object what an API server or a controller sets by itself.
// Finalizers stay, unless the object was being deleted already. status is gone: whoever
// keeps it computes it anew.
func Clean(o Object) {
	m := object(o.Body, "metadata")
	if m["deletionTimestamp"] != nil {
		delete(m, "finalizers")
	}
	for _, name := range serverSet() {
		delete(m, name)
	}
	delete(o.Body, "status")
	switch {
	case o.is("/Namespace"):
		delete(o.Body, "spec")
	case o.is("/Pod"):
		drop(o.Body, "spec", "nodeName")
	case o.is("batch/Job"):
		cleanJob(o.Body)
	case o.is("/PersistentVolumeClaim"):
		annotations(m, "pv.kubernetes.io/", "volume.kubernetes.io/selected-node")
	case o.is("/PersistentVolume"):
		Keep(o.Body)
	}
}

// serverSet are the fields of metadata that are an API server's.
func serverSet() []string {
	return []string{"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "managedFields", "selfLink"}
}

// annotations removes those that begin with one of the prefixes.
func annotations(metadata map[string]any, prefixes ...string) {
	all := object(metadata, "annotations")
	maps.DeleteFunc(all, func(name string, _ any) bool {
		for _, p := range prefixes {
			if strings.HasPrefix(name, p) {
				return true
			}
		}
		return false
	})
	if all != nil && len(all) == 0 {
		delete(metadata, "annotations")
	}
}

// cleanJob removes the selector by the job's old uid, which an API server makes
// (k8s.io/kubernetes pkg/registry/batch/job, generateSelector).
func cleanJob(body map[string]any) {
	if manual, _ := field(body, "spec", "manualSelector").(bool); manual {
		return
	}
	drop(body, "spec", "selector")
	for _, at := range [][]string{{"metadata", "labels"}, {"spec", "template", "metadata", "labels"}} {
		for _, label := range []string{"controller-uid", "batch.kubernetes.io/controller-uid"} {
			drop(body, append(at, label)...)
		}
	}
}

// Keep makes sure that a volume outlives whatever is done to its claim, and lets a new
// claim of the old name have it: a reference without a uid waits for that one
// (k8s.io/kubernetes pkg/controller/volume/persistentvolume).
func Keep(volume map[string]any) {
	Retain(volume)
	drop(volume, "spec", "claimRef", "uid")
	drop(volume, "spec", "claimRef", "resourceVersion")
}

// Retain has a volume outlive its claim; false where it does so already.
func Retain(volume map[string]any) bool {
	spec := object(volume, "spec")
	if spec == nil || spec["persistentVolumeReclaimPolicy"] == "Retain" {
		return false
	}
	spec["persistentVolumeReclaimPolicy"] = "Retain"
	return true
}

// Bare gives of an object what people and programs outside of the control plane have
// written: by that it is told whether somebody has changed it since.
func Bare(r Ref, body map[string]any) map[string]any {
	o := Object{Ref: r, Body: copyOf(body)}
	Clean(o)
	m := object(o.Body, "metadata")
	delete(m, "finalizers")
	annotations(m, "deployment.kubernetes.io/", "pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/", "deprecated.daemonset.template.generation")
	switch {
	case o.is("/PersistentVolumeClaim"):
		drop(o.Body, "spec", "volumeName") // set when it is bound
	case o.is("/PersistentVolume"):
		drop(o.Body, "spec", "claimRef")
	case o.is("/ServiceAccount"):
		delete(o.Body, "secrets")
	}
	return o.Body
}

// copyOf copies a decoded JSON object with all that is in it.
func copyOf(m map[string]any) map[string]any {
	out, _ := copyValue(m).(map[string]any)
	return out
}

func copyValue(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, x := range v {
			out[k] = copyValue(x)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			out[i] = copyValue(x)
		}
		return out
	}
	return v
}
