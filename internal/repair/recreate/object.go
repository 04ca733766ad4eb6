package recreate

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Object is a former object, as decoded JSON.
type Object struct {
	worklist.Ref
	Body map[string]any `json:"body"`
	// Named is true if the object was requested by name. Dependency is true if it was not requested,
	// but a requested object depends on it.
	Named      bool `json:"named,omitempty"`
	Dependency bool `json:"beneath,omitempty"`
	// Unreadable is why the object could not be decoded. It is empty if Body is set.
	Unreadable i18n.Text `json:"unreadable,omitzero"`
	// Bulk is true if so many objects of its kind precede it that it is not tried in a stand-in
	// namespace, where a rejection is only a warning.
	Bulk bool `json:"bulk,omitempty"`
	// Hold is set if the object must be paused or left out, to protect the source.
	Hold Hazard `json:"hold,omitempty"`
	// KeepExisting is true if an object of this name that the target already has must not be changed.
	KeepExisting bool `json:"keepExisting,omitempty"`
	// SourceClass is a PVC's StorageClass, if that is the one in the source and the user has not released it.
	SourceClass worklist.Ref `json:"sourceClass,omitzero"`
	// Intent is set if Body is an Edit's content. Recreated allows that, but only if an update is not possible.
	Intent worklist.Change `json:"intent,omitempty"`
	// AsDeleted is an autoscaler's content when it was deleted. It is nil if Body is known to be that.
	AsDeleted map[string]any `json:"asDeleted,omitzero"`
	// Snapshot is the newest VolumeSnapshot of a PVC.
	Snapshot worklist.Need `json:"snapshot,omitzero"`
}

// Labels returns the object's labels.
func (o Object) Labels() map[string]string {
	out := map[string]string{}
	for k, v := range edit.Map(o.Body, "metadata", "labels") {
		out[k], _ = v.(string)
	}
	return out
}

// drop removes a field, and any parent that becomes empty.
func drop(m map[string]any, path ...string) {
	if m == nil || len(path) == 0 {
		return
	}
	if len(path) > 1 {
		below := edit.Map(m, path[0])
		drop(below, path[1:]...)
		if below == nil || len(below) > 0 {
			return
		}
	}
	delete(m, path[0])
}

type owner struct {
	worklist.Need
	controller bool
	entry      map[string]any
}

func owners(body map[string]any, namespace string) []owner {
	var out []owner
	for _, v := range edit.List(body, "metadata", "ownerReferences") {
		e, ok := v.(map[string]any)
		if !ok {
			continue
		}
		group, _ := kube.SplitAPIVersion(edit.Text(e, "apiVersion"))
		is, _ := e["controller"].(bool)
		out = append(out, owner{worklist.Need{Group: group, Kind: edit.Text(e, "kind"), Namespace: namespace, Name: edit.Text(e, "name")}, is, e})
	}
	return out
}

// template returns a workload's pod template, a pod itself, or nil for other kinds.
func (o Object) template() map[string]any {
	switch {
	case o.Is("/Pod"):
		return o.Body
	case o.Is("batch/CronJob"):
		return edit.Map(o.Body, "spec", "jobTemplate", "spec", "template")
	case o.Is("apps/Deployment", "apps/StatefulSet", "apps/DaemonSet", "apps/ReplicaSet", "batch/Job", "/ReplicationController"):
		return edit.Map(o.Body, "spec", "template")
	}
	return nil
}

// PodSpec returns the spec of a pod or of a workload's pod template, or nil for other kinds.
func (o Object) PodSpec() map[string]any { return edit.Map(o.template(), "spec") }

// Compare orders references by kind, namespace and name.
func Compare(a, b worklist.Ref) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}
