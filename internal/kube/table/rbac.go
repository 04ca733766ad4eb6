package table

import (
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
)

// rbac has no entries for roles, which show only their name and creation time.
func rbac() map[string]Kind {
	const unresolved = " If the RoleRef cannot be resolved, the Authorizer must return an error."
	return map[string]Kind{
		"RoleBinding": kind(func(o *rbacv1.RoleBinding, now clock) []any {
			return append([]any{o.Name, o.RoleRef.Kind + "/" + o.RoleRef.Name, now.age(o.ObjectMeta)}, subjectCells(o.Subjects)...)
		}, bindingColumns("roleBinding", "RoleRef can reference a Role in the current namespace or a ClusterRole in the global namespace."+unresolved)...),
		"ClusterRoleBinding": kind(func(o *rbacv1.ClusterRoleBinding, now clock) []any {
			return append([]any{o.Name, o.RoleRef.Kind + "/" + o.RoleRef.Name, now.age(o.ObjectMeta)}, subjectCells(o.Subjects)...)
		}, bindingColumns("clusterRoleBinding", "RoleRef can only reference a ClusterRole in the global namespace."+unresolved)...),
	}
}

func bindingColumns(binding, role string) []column {
	return []column{
		name(), text("Role", role), age(),
		wide(text("Users", "Users in the "+binding)), wide(text("Groups", "Groups in the "+binding)), wide(text("ServiceAccounts", "ServiceAccounts in the "+binding)),
	}
}

func subjectCells(all []rbacv1.Subject) []any {
	var users, groups, accounts []string
	for _, s := range all {
		switch s.Kind {
		case rbacv1.UserKind:
			users = append(users, s.Name)
		case rbacv1.GroupKind:
			groups = append(groups, s.Name)
		case rbacv1.ServiceAccountKind:
			accounts = append(accounts, s.Namespace+"/"+s.Name)
		}
	}
	return []any{strings.Join(users, ", "), strings.Join(groups, ", "), strings.Join(accounts, ", ")}
}
