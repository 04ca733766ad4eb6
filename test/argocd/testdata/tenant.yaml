# An Application's namespace, and the account that Argo CD impersonates there.
apiVersion: v1
kind: Namespace
metadata: {name: $APP}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: tenant, namespace: $APP}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: tenant, namespace: $APP}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: tenant, namespace: $APP}]
