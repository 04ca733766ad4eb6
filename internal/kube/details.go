package kube

import (
	"bytes"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// into reads a stored value, protobuf or JSON, into a type of one of the
// built-in groups. The kind is not checked: the key told it.
func into(value []byte, obj interface{ Unmarshal([]byte) error }) error {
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
		return i18n.Errorf("read stored object: it is encrypted")
	}
	if err := json.Unmarshal(value, obj); err != nil {
		return i18n.Errorf("read stored object: %w", err)
	}
	return nil
}

// ConfigValue gives one field of a stored ConfigMap.
func ConfigValue(value []byte, field string) (string, error) {
	var c corev1.ConfigMap
	if err := into(value, &c); err != nil {
		return "", err
	}
	return c.Data[field], nil
}

// Removed gives the minor version of Kubernetes 1 from which on API servers cannot
// read an API version out of their storage any more, 0 when they can. That
// is long after they have ceased to serve it, if ever: old versions stay in the
// storage codec (k8s.io/kubernetes pkg/apis/*/install), and k8s.io/api has their
// types as long.
func Removed(group, version string) int {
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
