package typed

import (
	"bytes"
	"encoding/json"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Codec encodes objects of the built-in groups core, apps, coordination, discovery and rbac. It is
// safe for concurrent use.
type Codec struct {
	scheme *runtime.Scheme
	proto  *protobuf.Serializer
}

// NewCodec returns a Codec.
func NewCodec() (*Codec, error) {
	s := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, appsv1.AddToScheme, coordinationv1.AddToScheme, discoveryv1.AddToScheme, rbacv1.AddToScheme,
	} {
		if err := add(s); err != nil {
			return nil, i18n.Errorf("register Kubernetes types: %w", err)
		}
	}
	return &Codec{scheme: s, proto: protobuf.NewSerializer(s, s)}, nil
}

// Encode returns the value that kube-apiserver stores for an object of a built-in kind: the magic
// "k8s\x00" followed by a runtime.Unknown with the group, version, kind and protobuf of the object
// (k8s.io/apimachinery/pkg/runtime/serializer/protobuf). It sets obj's TypeMeta.
func (c *Codec) Encode(obj runtime.Object) ([]byte, error) {
	gvk, err := c.kind(obj)
	if err != nil {
		return nil, err
	}
	obj.GetObjectKind().SetGroupVersionKind(gvk)
	var b bytes.Buffer
	if err := c.proto.Encode(obj, &b); err != nil {
		return nil, i18n.Errorf("encode %s: %w", gvk.Kind, err)
	}
	return b.Bytes(), nil
}

// EncodeCustom returns the value that kube-apiserver stores for a custom resource: JSON followed by
// a newline (k8s.io/apiextensions-apiserver stores them with UnstructuredJSONScheme).
func EncodeCustom(obj map[string]any) ([]byte, error) {
	for _, field := range []string{"apiVersion", "kind"} {
		if s, ok := obj[field].(string); !ok || s == "" {
			return nil, i18n.Errorf("encode custom resource: %s is not set", field)
		}
	}
	b, err := json.Marshal(obj)
	if err != nil {
		return nil, i18n.Errorf("encode custom resource: %w", err)
	}
	return append(b, '\n'), nil
}

// DecodeInto fully decodes a stored protobuf value into a typed object. Unlike [Decode], it fails
// if any part of the value is invalid. The kind must be one that the codec supports.
func (c *Codec) DecodeInto(value []byte, into runtime.Object) error {
	_, stored, err := c.proto.Decode(value, nil, into)
	if err != nil {
		return i18n.Errorf("decode stored object: %w", err)
	}
	want, err := c.kind(into)
	if err != nil {
		return err
	}
	if *stored != want {
		return i18n.Errorf("decode stored object: got kind %s, expected %s", stored, want)
	}
	return nil
}

func (c *Codec) kind(obj runtime.Object) (schema.GroupVersionKind, error) {
	kinds, _, err := c.scheme.ObjectKinds(obj)
	if err != nil {
		return schema.GroupVersionKind{}, i18n.Errorf("find the kind of %T: %w", obj, err)
	}
	return kinds[0], nil
}

// builtinKeyPrefix returns the key prefix of a built-in kind, relative to /registry, and whether it is
// namespaced. For some kinds kube-apiserver still uses an old name (k8s.io/kubernetes
// pkg/kubeapiserver/default_storage_factory_builder.go: SpecialDefaultResourcePrefixes).
func builtinKeyPrefix(gk schema.GroupKind) (path string, namespaced, ok bool) {
	switch gk {
	case schema.GroupKind{Kind: "Node"}:
		return "minions", false, true
	case schema.GroupKind{Kind: "Service"}:
		return "services/specs", true, true
	case schema.GroupKind{Kind: "Endpoints"}:
		return "services/endpoints", true, true
	case schema.GroupKind{Kind: "ReplicationController"}:
		return "controllers", true, true
	case schema.GroupKind{Kind: "Namespace"}, schema.GroupKind{Kind: "PersistentVolume"},
		schema.GroupKind{Group: "rbac.authorization.k8s.io", Kind: "ClusterRole"},
		schema.GroupKind{Group: "rbac.authorization.k8s.io", Kind: "ClusterRoleBinding"}:
		return strings.ToLower(gk.Kind) + "s", false, true
	}
	switch gk.Group {
	case "", "apps", "coordination.k8s.io", "discovery.k8s.io", "rbac.authorization.k8s.io":
		return strings.ToLower(gk.Kind) + "s", true, true
	}
	return "", false, false
}

// Key returns the key under which kube-apiserver stores an object of a built-in kind.
func (c *Codec) Key(obj runtime.Object) (string, error) {
	gvk, err := c.kind(obj)
	if err != nil {
		return "", err
	}
	m, err := meta.Accessor(obj)
	if err != nil {
		return "", i18n.Errorf("build the key of a %s: %w", gvk.Kind, err)
	}
	path, namespaced, ok := builtinKeyPrefix(gvk.GroupKind())
	if !ok {
		return "", i18n.Errorf("build the key of a %s: unknown kind", gvk.Kind)
	}
	if namespaced != (m.GetNamespace() != "") || m.GetName() == "" {
		return "", i18n.Errorf("build the key of %s %q in namespace %q: invalid name or namespace for this kind",
			gvk.Kind, m.GetName(), m.GetNamespace())
	}
	return kube.ObjectKey{Resource: path, Namespace: m.GetNamespace(), Name: m.GetName()}.String(), nil
}
