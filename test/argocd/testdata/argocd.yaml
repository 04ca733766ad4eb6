apiVersion: v1
kind: ConfigMap
metadata: {name: argocd-cm, namespace: argocd}
data:
  application.resourceTrackingMethod: $TRACKING
  resource.inclusions: '[{apiGroups: [""], kinds: [ConfigMap], clusters: ["*"]}]'
---
# Argo CD's API server, which does not run here, would create this key and the project.
apiVersion: v1
kind: Secret
metadata: {name: argocd-secret, namespace: argocd}
stringData: {server.secretkey: test}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: default, namespace: argocd}
spec:
  sourceRepos: ["*"]
  destinations: [{server: "*", namespace: "*"}]
  destinationServiceAccounts: [{server: "*", namespace: "*", defaultServiceAccount: tenant}]
---
# The pod that the StatefulSet controller would create.
apiVersion: v1
kind: Pod
metadata: {name: argocd-application-controller-0, namespace: argocd}
spec: {serviceAccountName: argocd-application-controller, containers: [{name: controller, image: argocd}]}
