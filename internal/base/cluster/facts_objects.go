package cluster

import (
	"strings"
	"time"
)

// RunningPod is a pod that is running in a host's container runtime. Static pods are not included.
type RunningPod struct {
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	UID       string    `json:"uid"`
	Created   time.Time `json:"created,omitzero"`
	// Images lists the images of its running containers.
	Images []string `json:"images,omitempty"`
	// Volumes lists the persistent volume names and host paths that it can write to.
	Volumes []string `json:"volumes,omitempty"`
}

// APIObjects is the state of selected objects that show whether a cluster works even though its API
// responds. Each part can be unknown independently.
type APIObjects struct {
	// URL is the API server that was queried.
	URL string `json:"url"`
	// Nodes lists all nodes. It is queried only from control plane hosts.
	Nodes Known[[]NodeState] `json:"nodes,omitzero"`
	// Endpoints are the addresses behind the service "kubernetes".
	Endpoints Known[[]string] `json:"endpoints,omitzero"`
	// LostClaims lists PVCs whose volume is gone.
	LostClaims Known[Names] `json:"lostClaims,omitzero"`
	// Terminating lists namespaces that have been terminating for more than a few minutes, and what they
	// are waiting for.
	Terminating Known[Names] `json:"terminating,omitzero"`
	// Unavailable lists aggregated APIs that are unavailable, with the reason.
	Unavailable Known[Names] `json:"unavailable,omitzero"`
	// FailClosedWebhooks are admission webhooks that fail closed, with whether their
	// backend is ready.
	FailClosedWebhooks Known[[]Webhook] `json:"closed,omitzero"`
	// WebhookNames lists the names of all admission webhooks, regardless of their rules.
	WebhookNames Known[[]string] `json:"hooks,omitzero"`
	// Pods lists the UIDs of the pods that the API has on this host's node.
	Pods Known[[]string] `json:"pods,omitzero"`
	// Missing lists the kubeadm objects that are missing from kube-system and kube-public. It is queried
	// only on hosts set up by kubeadm.
	Missing Known[Names] `json:"missing,omitzero"`
	// LostBindings lists the missing ClusterRoleBindings that Kubernetes, kubeadm or an add-on needs.
	LostBindings Known[[]Binding] `json:"lostBindings,omitzero"`
	// KubeadmForces is true if the ConfigMap kubeadm-config passes --force-new-cluster to etcd. It is
	// queried only on hosts set up by kubeadm.
	KubeadmForces Known[bool] `json:"kubeadmForces,omitzero"`
	// KubeadmVersion is the Kubernetes version in that ConfigMap. It is absent if that is unknown.
	KubeadmVersion string `json:"kubeadmVersion,omitempty"`
	// Quarantine lists the quarantine waves that have been suspended for more than an hour.
	Quarantine Known[Names] `json:"quarantine,omitzero"`
	// Namespaces and Definitions are the sorted names of all namespaces and CRDs, including those being
	// deleted. Each is unknown if there are more than 1000. System is the UID of the namespace
	// kube-system, which identifies the cluster.
	Namespaces  Known[[]string] `json:"namespaces,omitzero"`
	Definitions Known[[]string] `json:"definitions,omitzero"`
	System      Known[string]   `json:"system,omitzero"`
	// Workloads is observed only on a host that has a kubelet.
	Workloads Known[Workloads] `json:"workloads,omitzero"`
	// Leases lists the existing leader election leases of the control plane components, as returned by
	// this API server. LeasesAt is when they were read, by the querying host's clock.
	Leases   Known[[]LeaseState] `json:"leases,omitzero"`
	LeasesAt time.Time           `json:"leasesAt,omitzero"`
}

// LeaseState is the state of a leader election lease.
type LeaseState struct {
	// Name is the component's name, such as "kube-controller-manager".
	Name   string `json:"name"`
	Holder string `json:"holder"`
	// Renewed is when the holder last renewed the lease, by its own clock.
	Renewed time.Time `json:"renewed,omitzero"`
	// Seconds is how long another instance waits for a renewal.
	Seconds int32 `json:"seconds,omitempty"`
}

// NodeState is the state of a node according to the API.
type NodeState struct {
	Name  string `json:"name"`
	Ready bool   `json:"ready"`
	// Why is the reason when it is not ready.
	Why string `json:"why,omitempty"`
	// NoNetwork is the reason of its condition NetworkUnavailable, if that has lasted.
	NoNetwork string `json:"noNetwork,omitempty"`
	// Renewed is when its kubelet last renewed its lease, if it ever did.
	Renewed time.Time `json:"renewed,omitzero"`
	// Deleting is true if the Node was deleted, and waits for its finalizers.
	Deleting bool `json:"deleting,omitempty"`
	// Kubelet is the version that its kubelet has last reported.
	Kubelet string `json:"kubelet,omitempty"`
	// PodNetworks are the address ranges of its pods, if Kubernetes allocates them.
	PodNetworks []string `json:"podNetworks,omitempty"`
}

// Binding is a ClusterRoleBinding with one subject.
type Binding struct {
	Name string `json:"name"`
	Role string `json:"role"`
	// Subject is a group, or a service account if Namespace is set. It is absent for a default
	// binding, which an API server creates whenever it starts.
	Subject   string `json:"subject,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	// User is true if Subject is a user instead.
	User bool `json:"user,omitempty"`
	// ForJoins is true if only joins and renewals need it. An operator may have deleted it to harden the cluster.
	ForJoins bool `json:"forJoins,omitempty"`
}

// AdminsBinding returns the binding that gives admin.conf its permissions since Kubernetes 1.29.
func AdminsBinding() Binding {
	return Binding{Name: KubeadmAdmins, Role: "cluster-admin", Subject: KubeadmAdmins}
}

// KubeletClientBinding returns the binding that lets the API servers reach the kubelets, if their certificate has no group.
func KubeletClientBinding() Binding {
	return Binding{Name: "kubeadm:apiserver-kubelet-client", Role: "system:kubelet-api-admin", Subject: "kube-apiserver-kubelet-client", User: true}
}

// DependsOn reports whether one of the host's certificates gets its permissions only from a binding.
func (k KubernetesFacts) DependsOn(b Binding) bool {
	for _, c := range k.Certs {
		subject := c.Certificate.Value.Subject
		if b.User && subject == "CN="+b.Subject || !b.User && strings.HasSuffix(subject, ",O="+b.Subject) {
			return true
		}
	}
	return false
}
