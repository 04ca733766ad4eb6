package recreate

import (
	"slices"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

const rbac = "rbac.authorization.k8s.io"

// IsClusterBinding reports whether r is a ClusterRoleBinding.
func (r Ref) IsClusterBinding() bool { return r.is(rbac + "/ClusterRoleBinding") }

// GrantsOnlyTo reports whether all subjects of a binding are service accounts in one namespace. Such
// a binding belongs to that namespace, even if it is cluster-scoped.
func GrantsOnlyTo(binding Object, namespace string) bool {
	all := edit.List(binding.Body, "subjects")
	return len(all) > 0 && !slices.ContainsFunc(all, func(s any) bool {
		return edit.Text(s, "kind") != "ServiceAccount" || edit.Text(s, "namespace") != namespace
	})
}

// grantedRole returns the role that a binding grants, or nil for other objects.
func grantedRole(o Object) []Need {
	if !o.IsClusterBinding() && !o.is(rbac+"/RoleBinding") {
		return nil
	}
	n := Need{Group: rbac, Kind: edit.Text(o.Body, "roleRef", "kind"), Name: edit.Text(o.Body, "roleRef", "name")}
	if n.Kind == "Role" {
		n.Namespace = o.Namespace
	}
	return []Need{n}
}
