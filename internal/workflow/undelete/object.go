package undelete

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Object is a decoded object from a source.
type Object struct {
	recreate.Ref
	Body map[string]any
	// Bytes is its size in etcd.
	Bytes int
	// Unreadable is why the object could not be decoded. It is empty if Body is set.
	Unreadable i18n.Text
}

// decode decodes an object. It does not clean it yet, because its original fields decide how it is
// handled.
func decode(o objects.Object) Object {
	out := Object{Ref: recreate.Ref{Group: o.Group, Version: o.Version, Resource: o.Resource, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}, Bytes: len(o.Stored)}
	if o.Unreadable != nil {
		out.Unreadable = i18n.ErrorText(o.Unreadable)
		return out
	}
	body, err := o.Map()
	if err != nil {
		out.Unreadable = i18n.ErrorText(err)
		return out
	}
	out.Body = body
	if v, ok := body["apiVersion"].(string); ok { // the served version, which may differ from the stored one
		out.Group, out.Version = "", v
		if group, version, grouped := strings.Cut(v, "/"); grouped {
			out.Group, out.Version = group, version
		}
	}
	return out
}

func (o Object) object() recreate.Object { return recreate.Object{Ref: o.Ref, Body: o.Body} }

// labels returns the object's labels.
func (o Object) labels() map[string]string {
	out := map[string]string{}
	m, _ := o.Body["metadata"].(map[string]any)
	all, _ := m["labels"].(map[string]any)
	for k, v := range all {
		out[k], _ = v.(string)
	}
	return out
}
