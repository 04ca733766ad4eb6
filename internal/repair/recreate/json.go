package recreate

import (
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Decode parses a JSON object. Integers become int64: encoding/json would make them
// float64, which changes values above 2^53.
func Decode(b []byte) (map[string]any, error) {
	var body map[string]any
	if err := utiljson.Unmarshal(b, &body); err != nil {
		return nil, i18n.Errorf("decode object: %w", err)
	}
	return body, nil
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
