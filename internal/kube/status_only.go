package kube

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// DiffersOnlyInStatus reports whether two protobuf values of a resource, given as in ObjectKey, have the same
// spec, UID, labels, annotations and deletionTimestamp. It is much faster than decoding them, and returns
// false for the resources whose layout it does not know.
func DiffersOnlyInStatus(resource string, a, b []byte) bool {
	switch resource { // their fields are metadata, spec and status
	case "minions", "pods", "deployments", "daemonsets", "statefulsets", "replicasets", "jobs", "cronjobs", "services/specs", "ingress",
		"persistentvolumes", "persistentvolumeclaims", "horizontalpodautoscalers", "poddisruptionbudgets", "resourcequotas":
		x, y := intentOf(a), intentOf(b)
		return x != nil && slices.EqualFunc(x, y, bytes.Equal)
	}
	return false
}

// intentOf returns the parts of a value that users set, or nil if it is not valid protobuf.
func intentOf(value []byte) (parts [][]byte) {
	envelope, isProtobuf := bytes.CutPrefix(value, []byte(PrefixProtobuf))
	addMeta := func(number protowire.Number, v []byte) error {
		if number != 17 { // managedFields
			parts = append(parts, v)
		}
		return nil
	}
	addObject := func(number protowire.Number, v []byte) error {
		if number == 1 {
			return eachField(v, addMeta)
		}
		if number == 2 {
			parts = append(parts, v)
		}
		return nil
	}
	err := eachField(envelope, func(number protowire.Number, v []byte) error {
		if number != 2 { // runtime.Unknown.raw
			return nil
		}
		return eachField(v, addObject)
	})
	if !isProtobuf || err != nil {
		return nil
	}
	return parts
}
