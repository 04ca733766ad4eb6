package kube

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Digest summarizes a stored object, so that users' changes can be told from Kubernetes' own writes.
// Every write to an encrypted or invalid object counts as a change.
func Digest(key string, value []byte, created, modified int64) cluster.ObjectDigest {
	place, _ := Split(key)
	meta, err := Decode(key, value)
	d := cluster.ObjectDigest{Key: cluster.PrintableKey(key), UID: meta.UID, Created: created, Modified: modified,
		Generation: meta.Generation, Automatic: IsRoutine(key) || isAutomatic(place, meta) || isOfAnotherProgram(key)}
	sum := fnv.New64a()
	fmt.Fprint(sum, meta.UID, meta.Labels, meta.Annotations, meta.Deleting) // maps are printed in key order
	if err != nil || d.Automatic || writeSpec(sum, meta, value) != nil {
		sum.Write(value)
	}
	d.Sum = sum.Sum64()
	return d
}

// isOfAnotherProgram reports whether Salvor or k3s keeps its own state in a key.
func isOfAnotherProgram(key string) bool {
	return strings.HasPrefix(key, "/salvor/") || strings.HasPrefix(key, "/bootstrap/")
}

// isAutomatic reports whether Kubernetes creates or rewrites an object without a user's request.
func isAutomatic(place ObjectKey, meta Metadata) bool {
	switch place.Resource {
	case "minions", "csinodes", "volumeattachments", "csistoragecapacities", "resourceslices", "services/endpoints",
		"ipaddresses", "certificatesigningrequests", "leasecandidates":
		return true
	case "secrets", "persistentvolumeclaims": // their owners cannot recreate their content
		return false
	}
	_, isLock := meta.Annotations["control-plane.alpha.kubernetes.io/leader"]
	controlled := false
	for _, owner := range meta.OwnerRefs {
		if owner.Controller != nil && *owner.Controller {
			controlled = true
		}
	}
	return isLock || controlled || place.Name == "kube-root-ca.crt"
}

// writeSpec writes all fields of an object except its metadata and status.
func writeSpec(w io.Writer, meta Metadata, value []byte) error {
	if meta.Encoding != Protobuf {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(value, &fields); err != nil {
			return err
		}
		delete(fields, "metadata")
		delete(fields, "status")
		return json.NewEncoder(w).Encode(fields)
	}
	// The field numbers are those of runtime.Unknown, and of the generated.proto files in k8s.io/api.
	const rawField, metadataField, statusField = 2, 1, 3
	hasStatus := meta.Generation > 0 || slices.Contains([]string{"Pod", "Service", "Namespace", "PersistentVolume",
		"PersistentVolumeClaim", "ResourceQuota", "HorizontalPodAutoscaler"}, meta.Kind)
	return eachField(value[len(PrefixProtobuf):], func(number protowire.Number, raw []byte) error {
		if number != rawField {
			return nil
		}
		return eachField(raw, func(number protowire.Number, field []byte) (err error) {
			if isStatus := hasStatus && number == statusField; number != metadataField && !isStatus {
				_, err = w.Write(field)
			}
			return err
		})
	})
}
