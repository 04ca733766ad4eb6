package inventory

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Webhooks is a validating or mutating webhook configuration.
type Webhooks struct {
	Meta
	Hooks []Hook
}

// Hook is one webhook.
type Hook struct {
	Name string
	// Service is the ID of its backend Service, or empty if the backend is a URL.
	Service string
	// FailsClosed is true if it fails closed, rejecting requests while it is unreachable.
	FailsClosed bool
	Timeout     *int32
	CABundle    []byte
}

// Subject is a user, group or service account in a role binding. Edits contain its JSON, which
// is that of Subject in k8s.io/api/rbac/v1.
type Subject struct {
	Kind      string `json:"kind"`
	APIGroup  string `json:"apiGroup,omitempty"`
	Name      string `json:"name"`
	Namespace string `json:"namespace,omitempty"`
}

// AutoUpdate is the annotation that, when set to false, stops an API server from repairing a
// default binding at startup.
const AutoUpdate = "rbac.authorization.kubernetes.io/autoupdate"

// Binding is a RoleBinding or a ClusterRoleBinding.
type Binding struct {
	Meta
	Role        edit.Ref
	Subjects    []Subject
	Annotations map[string]string
}

// Account returns the ID of the service account that s refers to, or "" if it is another kind of
// subject.
func (b Binding) Account(s Subject) string {
	if s.Kind == "ServiceAccount" {
		return cmp.Or(s.Namespace, b.Namespace) + "/" + s.Name
	}
	if name, is := strings.CutPrefix(s.Name, "system:serviceaccount:"); is && s.Kind == "User" {
		return strings.Replace(name, ":", "/", 1)
	}
	return ""
}

// AddRole records whether a Role or ClusterRole allows writes, and whom it may act as.
func (in *Inventory) AddRole(role edit.Ref, allowsWrites bool, impersonates Impersonation) {
	in.roleAllowsWrites[role], in.roleImpersonates[role] = allowsWrites, impersonates
}

// Writers returns the sorted IDs of the service accounts that may change objects.
func (in *Inventory) Writers() []string {
	out, groups := map[string]bool{}, map[string]bool{}
	for _, b := range in.Bindings {
		for _, s := range b.Subjects {
			switch {
			case !in.roleAllowsWrites[b.Role]: // a read-only role
			case b.Account(s) != "":
				out[b.Account(s)] = true
			case s.Kind == "Group":
				groups[s.Name] = true
			}
		}
	}
	for _, p := range in.Pods {
		if groups["system:authenticated"] || groups["system:serviceaccounts"] || groups["system:serviceaccounts:"+p.Namespace] {
			out[p.Account] = true
		}
	}
	return slices.Sorted(maps.Keys(out))
}

// CAConfigMap is a ConfigMap entry that contains the cluster's CA certificate.
type CAConfigMap struct {
	Meta
	Field, Text string
}
