package api

import (
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// StoredEdit is an edit that is applied to a value in etcd instead of through an API server.
type StoredEdit edit.Edit

// Apply applies the edit to a value stored in etcd and returns the new value. A nil value
// means that the object does not exist, and a change does not recreate it. The result is JSON,
// which API servers accept wherever they store protobuf.
func (e StoredEdit) Apply(value []byte) ([]byte, error) {
	switch {
	case e.Op == edit.Add:
		return json.Marshal(e.Body)
	case e.Op == edit.Park || value == nil:
		return nil, nil
	}
	o, err := DecodeLossless(value)
	if err != nil {
		return nil, i18n.Errorf("edit %s: %w", e.Object, err)
	}
	if changed, _ := edit.Edit(e).Apply(o); !changed {
		return value, nil
	}
	return json.Marshal(o)
}
