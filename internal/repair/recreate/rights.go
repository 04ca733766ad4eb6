package recreate

import "slices"

const rbac = "rbac.authorization.k8s.io"

// ClusterBinding tells whether an object grants rights in the whole cluster.
func (r Ref) ClusterBinding() bool { return r.is(rbac + "/ClusterRoleBinding") }

// GrantsOnlyTo tells whether all subjects of a binding are service accounts of one
// namespace: then it belongs to that, although it lies in none.
func GrantsOnlyTo(binding Object, namespace string) bool {
	all := list(binding.Body, "subjects")
	return len(all) > 0 && !slices.ContainsFunc(all, func(s any) bool {
		return text(s, "kind") != "ServiceAccount" || text(s, "namespace") != namespace
	})
}

// role is what a binding grants; nothing for other objects.
func role(o Object) []Need {
	if !o.ClusterBinding() && !o.is(rbac+"/RoleBinding") {
		return nil
	}
	n := Need{Group: rbac, Kind: text(o.Body, "roleRef", "kind"), Name: text(o.Body, "roleRef", "name")}
	if n.Kind == "Role" {
		n.Namespace = o.Namespace
	}
	return []Need{n}
}
