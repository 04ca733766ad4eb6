package undelete

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Decoded is the result of decoding an object from a source.
type Decoded struct {
	recreate.Object
	// Bytes is its size in etcd.
	Bytes int
}

// decode decodes an object. It does not clean it yet, because its original fields decide how it is
// handled.
func decode(o objects.Object) Decoded {
	body, err := content(o)
	if err != nil {
		return Decoded{Object: recreate.Object{Ref: refOf(o), Unreadable: i18n.ErrorText(err)}, Bytes: len(o.Stored)}
	}
	if v, ok := body["apiVersion"].(string); ok { // the served version, which may differ from the stored one
		o.Group, o.Version = kube.SplitAPIVersion(v)
	}
	return Decoded{Object: recreate.Object{Ref: o.Ref, Body: body}, Bytes: len(o.Stored)}
}

func content(o objects.Object) (map[string]any, error) {
	if o.Unreadable != nil {
		return nil, o.Unreadable
	}
	return recreate.DecodeStored(o.Ref, o.Stored)
}

// refOf returns an object's reference. The resource stands in for the kind of an unreadable custom resource.
func refOf(o objects.Object) worklist.Ref {
	o.Kind = cmp.Or(o.Kind, o.Resource)
	return o.Ref
}
