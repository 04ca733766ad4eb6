package recreate

import (
	"bytes"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/jsontree"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Decode parses a JSON object. Integers become int64: encoding/json would make them
// float64, which changes values above 2^53.
func Decode(b []byte) (map[string]any, error) {
	tree, err := jsontree.Parse(b)
	body, isObject := tree.(map[string]any)
	if tree != nil && !isObject {
		err = i18n.Errorf("not a JSON object")
	}
	if err != nil {
		return nil, i18n.Errorf("decode object: %w", err)
	}
	return body, nil
}

// DecodeStored decodes a decrypted value from etcd, in a version that an API server serves.
func DecodeStored(r worklist.Ref, value []byte) (map[string]any, error) {
	isAutoscaling := r.Group == "autoscaling" // v1 has its status in annotations, and every supported release serves v2
	if bytes.HasPrefix(value, []byte("{")) && !r.IsDefinition() && !isAutoscaling {
		return Decode(value) // keeps fields that are newer than Salvor
	}
	obj, err := api.Decode(value, 0)
	if err != nil {
		return nil, err
	}
	if isAutoscaling {
		obj = api.ToPreferredVersion(obj)
	}
	return api.Map(obj)
}

// UnmarshalJSON keeps the integers in Body exact when an Object is sent to a host.
func (o *Object) UnmarshalJSON(b []byte) error {
	type fields Object
	return utiljson.Unmarshal(b, (*fields)(o))
}

// UnmarshalJSON keeps the integers in Body exact when a host returns a Tried.
func (t *Tried) UnmarshalJSON(b []byte) error {
	type fields Tried
	return utiljson.Unmarshal(b, (*fields)(t))
}
