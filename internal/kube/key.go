package kube

import "strings"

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
	resource, path, ok := strings.Cut(rest, "/")
	if hasTwoSegments := resource == "services" || strings.Contains(resource, "."); ok && hasTwoSegments { // services/specs or GROUP/PLURAL
		var second string
		second, path, ok = strings.Cut(path, "/")
		resource = rest[:len(resource)+len("/")+len(second)]
	}
	if !ok {
		return ObjectKey{}, false
	}
	p := ObjectKey{Resource: resource, Name: path}
	if namespace, name, isNamespaced := strings.Cut(path, "/"); isNamespaced {
		p.Namespace, p.Name = namespace, name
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
