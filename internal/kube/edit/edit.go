// Package edit describes a change to one Kubernetes object as data: a plan holds it, a
// person reads it as a diff, and it has an opposite. The same edit is made in a data dir
// that is being built or through an API server; this package writes to neither.
package edit

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
)

// Ref names an object.
type Ref struct {
	// Group is empty for the core group; Resource is as in the API's paths. The version is v1.
	Group     string `json:"group,omitempty"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// String gives RESOURCE/NAMESPACE/NAME.
func (r Ref) String() string {
	if r.Namespace == "" {
		return r.Resource + "/" + r.Name
	}
	return r.Resource + "/" + r.Namespace + "/" + r.Name
}

// Key is the object's in etcd.
func (r Ref) Key() string {
	return kube.Place{Resource: api.Path(r.Group, r.Resource), Namespace: r.Namespace, Name: r.Name}.String()
}

// Collection is the path at which an API server makes such objects.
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

// Path is where an API server serves the object.
func (r Ref) Path() string { return r.Collection() + "/" + url.PathEscape(r.Name) }

// NameOf gives a name that any object may have, for one that a case makes.
func NameOf(caseName string) string {
	return fmt.Sprintf("salvor-%.5x", sha256.Sum256([]byte(caseName)))
}

// Op is what an edit does.
type Op string

// The operations.
const (
	// Add makes the object of the body.
	Add Op = "add"
	// Park takes the object out; the body is what it was, if it can come back.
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
	// Fields are what a change sets.
	Fields []Field `json:"fields,omitempty"`
	// If are values that tell the object from another of its name.
	If []Field `json:"if,omitempty"`
	// Why says what it is good for.
	Why i18n.Text `json:"why"`
}

// Means tells whether an object is the one that the edit is about.
func (e Edit) Means(o Object) bool {
	return !slices.ContainsFunc(e.If, func(f Field) bool { return !same(Get(o, f.Path...), f.To) })
}

// Apply sets the fields that still have their old value. Others names those that hold
// neither value: somebody has changed them, and they stay.
func (e Edit) Apply(o Object) (changed bool, others []string) {
	if !e.Means(o) {
		return false, nil
	}
	for _, f := range e.Fields {
		switch is := Get(o, f.Path...); {
		case same(is, f.To):
		case same(is, f.From) || f.Forced:
			set(o, f.Path, plain(f.To))
			changed = true
		default:
			others = append(others, strings.Join(f.Path, "."))
		}
	}
	return changed, others
}

// Reverse gives the edits that take these back, as far as they can be.
func Reverse(all []Edit) []Edit {
	var out []Edit
	for _, e := range slices.Backward(all) {
		e.Why = i18n.New("edit.back")
		switch e.Op {
		case Add:
			e.Op = Park
		case Park:
			e.Op = Add
		case Change:
			e.Fields = Back(e.Fields)
		}
		if e.Body != nil || e.Op == Change && len(e.Fields) > 0 {
			out = append(out, e)
		}
	}
	return out
}

// Fresh gives a copy of an object without what an API server sets, to be made anew.
func Fresh(o Object) Object {
	out, _ := plain(o).(Object)
	delete(out, "status")
	for _, name := range []string{"uid", "resourceVersion", "creationTimestamp", "generation", "managedFields", "deletionTimestamp", "deletionGracePeriodSeconds"} {
		set(out, []string{"metadata", name}, nil)
	}
	return out
}

// Stored gives what etcd is to hold in the place of a stored value; nil is no value. An
// object that is gone stays so. API servers read JSON wherever they write protobuf.
func (e Edit) Stored(value []byte) ([]byte, error) {
	switch {
	case e.Op == Add:
		return json.Marshal(e.Body)
	case e.Op == Park || value == nil:
		return nil, nil
	}
	o, err := api.Whole(value)
	if err != nil {
		return nil, i18n.Errorf("edit %s: %w", e.Object, err)
	}
	if changed, _ := e.Apply(o); !changed {
		return value, nil
	}
	return json.Marshal(o)
}
