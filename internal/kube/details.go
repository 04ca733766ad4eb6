package kube

import (
	"bytes"
	"encoding/json"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// decodeTyped decodes a stored protobuf or JSON value into a built-in type. It does not check the
// kind, which the caller knows from the key.
func decodeTyped(value []byte, obj interface{ Unmarshal([]byte) error }) error {
	switch {
	case bytes.HasPrefix(value, []byte(prefixProtobuf)):
		var envelope runtime.Unknown
		if err := envelope.Unmarshal(value[len(prefixProtobuf):]); err != nil {
			return i18n.Errorf("read stored object: %w", err)
		}
		if err := obj.Unmarshal(envelope.Raw); err != nil {
			return i18n.Errorf("read stored %s: %w", envelope.Kind, err)
		}
		return nil
	case bytes.HasPrefix(value, []byte(prefixEncrypted)):
		return i18n.Errorf("read stored object: the value is encrypted")
	}
	if err := json.Unmarshal(value, obj); err != nil {
		return i18n.Errorf("read stored object: %w", err)
	}
	return nil
}

// RemovedInMinor returns the Kubernetes 1.x minor version from which API servers can no longer
// decode an API version from storage, or 0 if they still can. That happens long after they stop
// serving it, if ever, because old versions stay in the storage codec (k8s.io/kubernetes
// pkg/apis/*/install) and in k8s.io/api.
func RemovedInMinor(group, version string) int {
	switch group + "/" + version {
	case "storagemigration.k8s.io/v1alpha1":
		return 35
	case "autoscaling/v2beta1", "autoscaling/v2beta2", "scheduling.k8s.io/v1alpha1":
		return 36
	case "scheduling.k8s.io/v1alpha2":
		return 37
	}
	return 0
}
