package recreate

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Clean removes the fields that the API server or a controller sets, including status, which its
// controller recomputes. Finalizers are kept, unless the object was already being deleted.
func Clean(o Object) {
	m := edit.Map(o.Body, "metadata")
	if m["deletionTimestamp"] != nil {
		delete(m, "finalizers")
	}
	for _, name := range serverSetFields() {
		delete(m, name)
	}
	delete(o.Body, "status")
	switch {
	case o.Is("/Namespace"):
		delete(o.Body, "spec")
	case o.Is("/Pod"):
		drop(o.Body, "spec", "nodeName")
	case o.Is("batch/Job"):
		cleanJob(o.Body)
	case o.Is("/PersistentVolumeClaim"):
		dropAnnotations(m, "pv.kubernetes.io/", "volume.kubernetes.io/selected-node")
	case o.Is("/PersistentVolume"):
		KeepVolume(o.Body)
	}
}

func serverSetFields() []string {
	return []string{"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "managedFields", "selfLink"}
}

func dropAnnotations(metadata map[string]any, prefixes ...string) {
	all := edit.Map(metadata, "annotations")
	maps.DeleteFunc(all, func(name string, _ any) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
	})
	if all != nil && len(all) == 0 {
		delete(metadata, "annotations")
	}
}

// cleanJob removes the selector and labels that the API server generated from the Job's old UID
// (k8s.io/kubernetes pkg/registry/batch/job, generateSelector).
func cleanJob(body map[string]any) {
	if manual, _ := edit.Get(body, "spec", "manualSelector").(bool); manual {
		return
	}
	drop(body, "spec", "selector")
	for _, at := range [][]string{{"metadata", "labels"}, {"spec", "template", "metadata", "labels"}} {
		for _, label := range []string{"controller-uid", "batch.kubernetes.io/controller-uid"} {
			drop(body, append(at, label)...)
		}
	}
}

// KeepVolume makes a PersistentVolume survive the deletion of its PVC, and reserves it for a new PVC
// of the same name. A claimRef without a UID has that effect
// (k8s.io/kubernetes pkg/controller/volume/persistentvolume).
func KeepVolume(volume map[string]any) {
	Retain(volume)
	drop(volume, "spec", "claimRef", "uid")
	drop(volume, "spec", "claimRef", "resourceVersion")
}

// Retain sets a volume's reclaim policy to Retain, and reports whether that changed it.
func Retain(volume map[string]any) bool {
	spec := edit.Map(volume, "spec")
	if spec == nil || spec["persistentVolumeReclaimPolicy"] == "Retain" {
		return false
	}
	spec["persistentVolumeReclaimPolicy"] = "Retain"
	return true
}

// UserFields returns a copy of an object without what the control plane writes. Comparing it shows
// whether a user or another tool has changed the object.
func UserFields(r worklist.Ref, body map[string]any) map[string]any {
	o := Object{Ref: r, Body: copyOf(body)}
	Clean(o)
	m := edit.Map(o.Body, "metadata")
	delete(m, "finalizers")
	dropAnnotations(m, "deployment.kubernetes.io/", "pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/", "deprecated.daemonset.template.generation")
	switch {
	case o.Is("/PersistentVolumeClaim"):
		drop(o.Body, "spec", "volumeName") // set when it is bound
	case o.Is("/PersistentVolume"):
		drop(o.Body, "spec", "claimRef")
	case o.Is("/ServiceAccount"):
		delete(o.Body, "secrets")
	case isAccountToken(o):
		dropToken(o.Body)
	}
	return o.Body
}

// Clone returns an object with a deep copy of the body.
func (o Object) Clone() Object {
	o.Body = copyOf(o.Body)
	return o
}

// copyOf returns a deep copy of a decoded JSON object.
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
