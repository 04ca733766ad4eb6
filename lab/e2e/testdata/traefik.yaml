# Traefik with the names that its Helm chart uses. It watches the namespaces in the variable WATCH.
{{define "traefik"}}
apiVersion: v1
kind: Namespace
metadata: {name: traefik}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {namespace: traefik, name: traefik}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: traefik}
rules:
- apiGroups: ["", discovery.k8s.io, networking.k8s.io]
  resources: [services, secrets, configmaps, nodes, namespaces, pods, endpointslices, ingresses, ingressclasses]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: traefik}
subjects: [{kind: ServiceAccount, namespace: traefik, name: traefik}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: traefik}
spec: {controller: traefik.io/ingress-controller}
---
apiVersion: v1
kind: Service
metadata: {namespace: traefik, name: traefik}
spec: {type: LoadBalancer, selector: {app: traefik}, ports: [{name: web, port: 80, targetPort: 8000}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: traefik, name: traefik}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: traefik}}
  template:
    metadata: {labels: {app: traefik}}
    spec:
      serviceAccountName: traefik
      terminationGracePeriodSeconds: 1
      containers:
      - name: traefik
        image: "{{.}}"
        env: [{name: WATCH, value: "default,kube-system"}]
        args:
        - --global.checknewversion=false
        - --global.sendanonymoususage=false
        - --entrypoints.web.address=:8000
        - --providers.kubernetesingress.namespaces=$(WATCH)
        - --accesslog
        readinessProbe: {tcpSocket: {port: 8000}, periodSeconds: 1}
{{end}}
