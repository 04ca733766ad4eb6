apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: $APP, namespace: argocd}
spec:
  project: default
  source: {repoURL: "file://$REPO", targetRevision: main, path: .}
  destination: {name: $DESTINATION, namespace: $APP}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [PrunePropagationPolicy=background] # the default needs a garbage collector
    retry: {limit: -1, backoff: {duration: 3s, factor: 1}}
