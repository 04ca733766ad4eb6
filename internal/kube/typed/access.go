package typed

import (
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// LegacyToken returns the token in a stored Secret of type kubernetes.io/service-account-token, or
// "" for other Secrets. The result is a credential and must not be logged or stored.
func LegacyToken(value []byte) (string, error) {
	var s corev1.Secret
	if err := kube.Unmarshal(value, &s); err != nil {
		return "", err
	}
	if s.Type != corev1.SecretTypeServiceAccountToken {
		return "", nil
	}
	return string(s.Data[corev1.ServiceAccountTokenKey]), nil
}

// Admins returns the groups and users to which a stored ClusterRoleBinding grants cluster-admin, as
// "Group/NAME" and "User/NAME".
func Admins(value []byte) ([]string, error) {
	var b rbacv1.ClusterRoleBinding
	if err := kube.Unmarshal(value, &b); err != nil {
		return nil, err
	}
	if b.RoleRef.Kind != "ClusterRole" || b.RoleRef.Name != "cluster-admin" {
		return nil, nil
	}
	var out []string
	for _, s := range b.Subjects {
		if s.Kind == rbacv1.GroupKind || s.Kind == rbacv1.UserKind {
			out = append(out, s.Kind+"/"+s.Name)
		}
	}
	return out, nil
}
