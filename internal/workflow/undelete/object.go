package undelete

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Decoded is the result of decoding an object from a source.
type Decoded struct {
	recreate.Object
	// Bytes is its size in etcd.
	Bytes int
	// Unreadable is why the object could not be decoded. It is empty if Body is set.
	Unreadable i18n.Text
}

// decode decodes an object. It does not clean it yet, because its original fields decide how it is
// handled.
func decode(o objects.Object) Decoded {
	body, err := o.Map()
	if err != nil {
		return Decoded{Object: recreate.Object{Ref: o.Ref}, Bytes: len(o.Stored), Unreadable: i18n.ErrorText(err)}
	}
	if v, ok := body["apiVersion"].(string); ok { // the served version, which may differ from the stored one
		o.Group, o.Version = kube.SplitAPIVersion(v)
	}
	return Decoded{Object: recreate.Object{Ref: o.Ref, Body: body}, Bytes: len(o.Stored)}
}

func (o Decoded) labels() map[string]string {
	out := map[string]string{}
	for k, v := range edit.Map(o.Body, "metadata", "labels") {
		out[k], _ = v.(string)
	}
	return out
}
