package undelete

import (
	"strings"

	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Object is an object of a source, opened.
type Object struct {
	recreate.Ref
	Body map[string]any
	// Bytes is how much it takes in etcd.
	Bytes int
	// Unreadable says why there is no body; empty where there is one.
	Unreadable string
}

// open decodes an object. It is cleaned later: what it was tells what it is.
func open(o objects.Object) Object {
	out := Object{Ref: recreate.Ref{Group: o.Group, Version: o.Version, Resource: o.Resource, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}, Bytes: len(o.Stored)}
	if o.Unreadable != nil {
		out.Unreadable = o.Unreadable.Error()
		return out
	}
	body, err := o.Map()
	if err != nil {
		out.Unreadable = err.Error()
		return out
	}
	out.Body = body
	if v, ok := body["apiVersion"].(string); ok { // as it is shown, which may differ from as it is stored
		out.Group, out.Version = "", v
		if group, version, grouped := strings.Cut(v, "/"); grouped {
			out.Group, out.Version = group, version
		}
	}
	return out
}

func (o Object) object() recreate.Object { return recreate.Object{Ref: o.Ref, Body: o.Body} }

// labels are those of the object.
func (o Object) labels() map[string]string {
	out := map[string]string{}
	m, _ := o.Body["metadata"].(map[string]any)
	all, _ := m["labels"].(map[string]any)
	for k, v := range all {
		out[k], _ = v.(string)
	}
	return out
}
