package kube

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
)

// IsRoutine reports whether key belongs to an object that Kubernetes rewrites continually and
// recreates if it is missing, so it never needs to be restored.
func IsRoutine(key string) bool {
	p, ok := Split(key)
	if !ok {
		return key == "compact_rev_key" // the API server's record of its last compaction
	}
	switch p.Resource {
	case "events", "leases", "masterleases", "peerserverleases", "ranges":
		return true
	}
	return false
}

// SameNodeSpec reports whether two stored Nodes have the same UID and spec. A Node has no generation
// that would show this, and its kubelet rewrites the status every few minutes.
func SameNodeSpec(a, b []byte) bool {
	var x, y corev1.Node
	return decodeTyped(a, &x) == nil && decodeTyped(b, &y) == nil && x.UID == y.UID && reflect.DeepEqual(x.Spec, y.Spec)
}
