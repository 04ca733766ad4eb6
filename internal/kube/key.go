package kube

import (
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Root is the prefix of all keys that kube-apiserver stores (--etcd-prefix), with a trailing slash.
const Root = "/registry/"

// ObjectKey is the parsed etcd key of an object.
type ObjectKey struct {
	// Resource is the key prefix relative to /registry, without namespace and name. Examples are "pods",
	// "services/specs", "minions" and "example.com/widgets".
	Resource string
	// Namespace is empty for cluster-scoped objects.
	Namespace string
	Name      string
}

// String returns the etcd key.
func (p ObjectKey) String() string {
	if p.Namespace == "" {
		return Root + p.Resource + "/" + p.Name
	}
	return Root + p.Resource + "/" + p.Namespace + "/" + p.Name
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
	return ObjectKey{Resource: path, Namespace: m.GetNamespace(), Name: m.GetName()}.String(), nil
}

// CustomKey returns the key of a custom resource. namespace is empty if it is cluster-scoped.
func CustomKey(group, plural, namespace, name string) string {
	return ObjectKey{Resource: group + "/" + plural, Namespace: namespace, Name: name}.String()
}

// MasterLeaseKey returns the key of an API server's own endpoint record, which holds an Endpoints
// object and is attached to an etcd lease (k8s.io/kubernetes
// pkg/controlplane/reconcilers/lease.go).
func MasterLeaseKey(ip string) string { return Root + "masterleases/" + ip }

// Split parses an etcd key. The key alone does not show whether a resource is namespaced, so two or
// more segments after the resource are taken as namespace and name. It returns false for keys
// outside /registry and for keys without a name.
func Split(key string) (ObjectKey, bool) {
	rest, ok := strings.CutPrefix(key, Root)
	if !ok {
		return ObjectKey{}, false
	}
	parts := strings.Split(rest, "/")
	resourceLen := 1 // segments in the resource: two for "services/specs" and for GROUP/PLURAL
	if (parts[0] == "services" && len(parts) > 1) || strings.Contains(parts[0], ".") {
		resourceLen = 2
	}
	if len(parts) <= resourceLen {
		return ObjectKey{}, false
	}
	p := ObjectKey{Resource: strings.Join(parts[:resourceLen], "/")}
	p.Name = parts[resourceLen]
	if len(parts) > resourceLen+1 {
		p.Namespace, p.Name = parts[resourceLen], strings.Join(parts[resourceLen+1:], "/")
	}
	return p, p.Name != ""
}

// Collection is a resource's location in etcd and in the API.
type Collection struct {
	// Stored is its key prefix relative to Root, and Path its API path.
	Stored, Path string
}

// StableResources returns the built-in resources that only users and their tools create and delete,
// so their counts must be the same after a recovery. Pods, Leases, Events and Endpoints change on
// their own.
func StableResources() []Collection {
	return []Collection{
		{"namespaces", "/api/v1/namespaces"}, {"configmaps", "/api/v1/configmaps"}, {"secrets", "/api/v1/secrets"},
		{"serviceaccounts", "/api/v1/serviceaccounts"}, {"services/specs", "/api/v1/services"}, {"minions", "/api/v1/nodes"},
		{"persistentvolumes", "/api/v1/persistentvolumes"}, {"persistentvolumeclaims", "/api/v1/persistentvolumeclaims"},
		{"resourcequotas", "/api/v1/resourcequotas"}, {"limitranges", "/api/v1/limitranges"},
		{"deployments", "/apis/apps/v1/deployments"}, {"daemonsets", "/apis/apps/v1/daemonsets"}, {"statefulsets", "/apis/apps/v1/statefulsets"},
		{"cronjobs", "/apis/batch/v1/cronjobs"}, {"ingress", "/apis/networking.k8s.io/v1/ingresses"},
		{"networkpolicies", "/apis/networking.k8s.io/v1/networkpolicies"}, {"storageclasses", "/apis/storage.k8s.io/v1/storageclasses"},
		{"roles", "/apis/rbac.authorization.k8s.io/v1/roles"}, {"rolebindings", "/apis/rbac.authorization.k8s.io/v1/rolebindings"},
		{"clusterroles", "/apis/rbac.authorization.k8s.io/v1/clusterroles"}, {"clusterrolebindings", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"},
		{"apiextensions.k8s.io/customresourcedefinitions", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"},
	}
}
