// Package edit describes a change to one Kubernetes object as data, so that it can be stored in a
// plan, shown as a diff and reversed. The same edit can be applied to a data dir that is being
// built or through an API server. This package does neither itself.
package edit

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Ref identifies an object.
//
// Unlike worklist.Ref it has no version or kind, and stored plans have neither.
type Ref struct {
	// Group is the API group, absent for the core group. Resource is the plural name used in API
	// paths. The version is always v1.
	Group     string `json:"group,omitempty"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// String returns RESOURCE/NAMESPACE/NAME.
func (r Ref) String() string {
	if r.Namespace == "" {
		return r.Resource + "/" + r.Name
	}
	return r.Resource + "/" + r.Namespace + "/" + r.Name
}

// Key returns the object's key in etcd.
func (r Ref) Key() string {
	return kube.ObjectKey{Resource: kube.ResourcePath(r.Group, r.Resource), Namespace: r.Namespace, Name: r.Name}.String()
}

// Collection returns the API path at which such objects are created.
func (r Ref) Collection() string {
	at := "/api/v1/"
	if r.Group != "" {
		at = "/apis/" + r.Group + "/v1/"
	}
	if r.Namespace != "" {
		at += "namespaces/" + url.PathEscape(r.Namespace) + "/"
	}
	return at + r.Resource
}

// Path returns the object's API path.
func (r Ref) Path() string { return r.Collection() + "/" + url.PathEscape(r.Name) }

// NameOf derives a name that is valid for any kind of object from the name of a case.
func NameOf(caseName string) string {
	return fmt.Sprintf("salvor-%.5x", sha256.Sum256([]byte(caseName)))
}

// Op is what an edit does.
type Op string

// The operations.
const (
	// Add creates the object in Body.
	Add Op = "add"
	// Park deletes the object. If it can be restored later, Body holds a copy.
	Park Op = "park"
	// Change sets fields.
	Change Op = "change"
)

// Object is a decoded JSON object.
type Object = map[string]any

// Edit is one change to one object.
type Edit struct {
	Op     Op     `json:"op"`
	Object Ref    `json:"object"`
	Body   Object `json:"body,omitempty"`
	// Fields lists what a "change" operation sets.
	Fields []Field `json:"fields,omitempty"`
	// If lists values that the object must have, to distinguish it from another with the same name.
	If []Field `json:"if,omitempty"`
	// Why explains the purpose of the edit.
	Why i18n.Text `json:"why"`
}

// Matches reports whether o satisfies the conditions in e.If.
func (e Edit) Matches(o Object) bool {
	return !slices.ContainsFunc(e.If, func(f Field) bool { return !equalJSON(Get(o, f.Path...), f.To) })
}

// Apply sets the fields that are forced or still have their old value. conflicts lists the fields that
// have neither the old nor the new value: something else changed them, so they are left alone.
func (e Edit) Apply(o Object) (changed bool, conflicts []string) {
	if !e.Matches(o) {
		return false, nil
	}
	for _, f := range e.Fields {
		switch current := Get(o, f.Path...); {
		case equalJSON(current, f.To): // already applied
		case equalJSON(current, f.From) || f.Forced:
			set(o, f.Path, normalize(f.To))
			changed = true
		default:
			conflicts = append(conflicts, f.name())
		}
	}
	return changed, conflicts
}

// Reverse returns the edits that undo all, omitting those that cannot be undone.
func Reverse(all []Edit) []Edit {
	var out []Edit
	for _, e := range slices.Backward(all) {
		e.Why = i18n.New("edit.back", "Restores the previous state.")
		switch e.Op {
		case Add:
			e.Op = Park
		case Park:
			e.Op = Add
		case Change:
			e.Fields = ReverseFields(e.Fields)
		}
		if reversible := e.Body != nil || e.Op == Change && len(e.Fields) > 0; reversible {
			out = append(out, e)
		}
	}
	return out
}

// WithoutServerFields returns a copy of o without the fields that an API server sets, ready to be
// created again.
func WithoutServerFields(o Object) Object {
	out, _ := normalize(o).(Object)
	delete(out, "status")
	for _, name := range []string{"uid", "resourceVersion", "creationTimestamp", "generation", "managedFields", "deletionTimestamp", "deletionGracePeriodSeconds"} {
		set(out, []string{"metadata", name}, nil)
	}
	return out
}
