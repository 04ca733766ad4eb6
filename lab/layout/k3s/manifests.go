package k3s

import (
	"fmt"

	"github.com/salvor-project/salvor/lab/build"
)

// manifestDir replaces the manifests that a k3s release embeds and its Go module lacks. Like those, they
// are copied to the data dir at every start.
const manifestDir = "/usr/local/share/k3s/manifests"

// roles returns the permissions of k3s's own components and of CoreDNS.
func roles() string {
	const read = "verbs: [get, list, watch]"
	const endpoints = `{apiGroups: ["", discovery.k8s.io], resources: [nodes, namespaces, pods, services, endpoints, endpointslices], ` + read + "}"
	const ccm = "k3s-cloud-controller-manager"
	return binding("kube-apiserver-kubelet-admin", "system:kubelet-api-admin", "kind: User, name: kube-apiserver") +
		role("system:k3s-controller", "kind: User, name: 'system:k3s-controller'", endpoints) +
		role("system:coredns", "kind: ServiceAccount, name: coredns, namespace: kube-system", endpoints) +
		binding(ccm+"-auth-delegator", "system:auth-delegator", "kind: User, name: "+ccm) +
		role(ccm, "kind: User, name: "+ccm, endpoints+`, {apiGroups: [""], resources: [configmaps], `+read+`},
  {apiGroups: ["", apps, coordination.k8s.io], verbs: ["*"],
   resources: [nodes, nodes/status, services, services/status, events, namespaces, serviceaccounts, daemonsets, leases]}`)
}

// role returns a ClusterRole and its binding to a subject.
func role(name, subject, rules string) string {
	return fmt.Sprintf("---\napiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: %q}\nrules: [%s]\n", name, rules) +
		binding(name, name, subject)
}

func binding(name, role, subject string) string {
	return fmt.Sprintf(`---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %q}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %q}
subjects: [{%s}]
`, name, role, subject)
}

// coreDNS forwards no queries. k3s adds the key NodeHosts to the ConfigMap.
const coreDNS = `apiVersion: v1
kind: ServiceAccount
metadata: {name: coredns, namespace: kube-system}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns, namespace: kube-system}
data:
  Corefile: |
    .:53 {
        ready
        kubernetes cluster.local in-addr.arpa
    }
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns, namespace: kube-system, labels: {k8s-app: kube-dns}}
spec:
  clusterIP: 10.96.0.10
  selector: {k8s-app: kube-dns}
  ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53, protocol: TCP}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns, namespace: kube-system, labels: {k8s-app: kube-dns}}
spec:
  selector: {matchLabels: {k8s-app: kube-dns}}
  template:
    metadata: {labels: {k8s-app: kube-dns}}
    spec:
      serviceAccountName: coredns
      priorityClassName: system-cluster-critical
      dnsPolicy: Default
      volumes: [{name: config, configMap: {name: coredns}}]
      containers:
        - name: coredns
          image: ` + build.Repository + "/coredns:v" + build.CoreDNS + `
          args: [-conf, /etc/coredns/Corefile]
          volumeMounts: [{name: config, mountPath: /etc/coredns}]
          readinessProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 2}
`
