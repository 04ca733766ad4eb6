package recreate

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Ref identifies an object and its API path.
type Ref struct {
	Group   string `json:"group,omitempty"`
	Version string `json:"version"`
	// Resource is the plural name in API paths, such as "deployments".
	Resource  string `json:"resource"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// String returns the kind, namespace and name, for display.
func (r Ref) String() string {
	kind := r.Kind
	if strings.Contains(r.Group, ".") && !strings.HasSuffix(r.Group, ".k8s.io") {
		kind += "." + r.Group // a custom resource's kind may not be unique
	}
	if r.Namespace == "" {
		return kind + " " + r.Name
	}
	return kind + " " + r.Namespace + "/" + r.Name
}

// Custom reports whether r is a custom resource. The group alone does not show this: volume
// snapshots and gateways are custom resources under k8s.io.
func (r Ref) Custom() bool {
	known, _ := api.ByPath(kube.ResourcePath(r.Group, r.Resource))
	return strings.Contains(r.Group, ".") && (known.Kind == "" || known.Group != r.Group)
}

// APIVersion returns the value of the apiVersion field.
func (r Ref) APIVersion() string {
	if r.Group == "" {
		return r.Version
	}
	return r.Group + "/" + r.Version
}

// Root returns the API path of the group version.
func (r Ref) Root() string {
	if r.Group == "" {
		return "/api/" + r.Version
	}
	return "/apis/" + r.Group + "/" + r.Version
}

// Collection returns the API path that new objects are posted to.
func (r Ref) Collection() string {
	if r.Namespace == "" {
		return r.Root() + "/" + r.Resource
	}
	return r.Root() + "/namespaces/" + url.PathEscape(r.Namespace) + "/" + r.Resource
}

// Path returns the object's API path.
func (r Ref) Path() string { return r.Collection() + "/" + url.PathEscape(r.Name) }

// is reports whether r has one of the kinds, given as GROUP/KIND: "apps/Deployment", "/Secret".
func (r Ref) is(kinds ...string) bool { return slices.Contains(kinds, r.Group+"/"+r.Kind) }

// Object is a former object, as decoded JSON.
type Object struct {
	Ref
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
	SourceClass Ref `json:"sourceClass,omitzero"`
	// Intent is set if Body is an Edit's content. Recreated allows that, but only if an update is not possible.
	Intent Change `json:"intent,omitempty"`
	// Snapshot is the newest VolumeSnapshot of a PVC.
	Snapshot Need `json:"snapshot,omitzero"`
}

// Labels returns the object's labels.
func (o Object) Labels() map[string]string {
	out := map[string]string{}
	for k, v := range edit.Map(o.Body, "metadata", "labels") {
		out[k], _ = v.(string)
	}
	return out
}

// Home returns the namespace that r is in, or that it is.
func (r Ref) Home() string {
	if r.is("/Namespace") {
		return r.Name
	}
	return r.Namespace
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
	Need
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
		out = append(out, owner{Need{group, edit.Text(e, "kind"), namespace, edit.Text(e, "name")}, is, e})
	}
	return out
}

// template returns a workload's pod template, a pod itself, or nil for other kinds.
func (o Object) template() map[string]any {
	switch {
	case o.is("/Pod"):
		return o.Body
	case o.is("batch/CronJob"):
		return edit.Map(o.Body, "spec", "jobTemplate", "spec", "template")
	case o.is("apps/Deployment", "apps/StatefulSet", "apps/DaemonSet", "apps/ReplicaSet", "batch/Job", "/ReplicationController"):
		return edit.Map(o.Body, "spec", "template")
	}
	return nil
}

// PodSpec returns the spec of a pod or of a workload's pod template, or nil for other kinds.
func (o Object) PodSpec() map[string]any { return edit.Map(o.template(), "spec") }

// Compare orders references by kind, namespace and name.
func Compare(a, b Ref) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}
