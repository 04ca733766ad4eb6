package cluster

import "time"

// Hazards lists what could cause harm if a candidate's data were restored. It is read from the stored
// objects before the restore. Lists have at most the first 20 names, but counts are complete.
type Hazards struct {
	// TokenIDs identifies the server tokens for which the data has bootstrap data.
	TokenIDs []string `json:"tokenIDs,omitempty"`
	// Objects is the number of stored objects that were read.
	Objects int64 `json:"objects"`
	// System is the UID of the namespace kube-system, which identifies the Kubernetes cluster. It is
	// empty if the data has no such namespace.
	System string `json:"system,omitempty"`
	// Founded is when that namespace was created.
	Founded time.Time `json:"founded,omitzero"`
	// Renewed is when a Lease in kube-system was last renewed. It dates the data itself, and unlike a
	// modification time does not change when the file is copied.
	Renewed time.Time `json:"renewed,omitzero"`
	// APIServerVersions lists the minor versions of the API servers' mirror pods in the data. KubeletVersion is
	// the newest minor version of a Node.
	APIServerVersions []string `json:"apiServerVersions,omitempty"`
	KubeletVersion    string   `json:"kubeletVersion,omitempty"`
	// Webhooks lists the admission webhooks that fail closed and are backed by a service in the cluster.
	Webhooks []Webhook `json:"webhooks,omitempty"`
	// Encrypted lists the keys that values are encrypted with.
	Encrypted []EncryptedWith `json:"encrypted,omitempty"`
	// Authority is the digest of the cluster CA in the data (ConfigMap kube-root-ca.crt in kube-system).
	Authority Known[string] `json:"authority"`
	// TokensSigned is true if the stored service account tokens verify with the available public key. It
	// is not OK if there is no token or no key.
	TokensSigned Known[bool] `json:"tokensSigned"`
	// MasterLeases lists the API server addresses in the data.
	MasterLeases []string `json:"masterLeases,omitempty"`
	// Nodes lists the nodes in the data.
	Nodes []string `json:"nodes,omitempty"`
	// Namespaces and Definitions are the sorted names of all namespaces and CRDs in the data, except
	// those being deleted. Each is unknown if there are more than 1000.
	Namespaces  Known[[]string] `json:"namespaces,omitzero"`
	Definitions Known[[]string] `json:"definitions,omitzero"`
	// Volumes lists the persistent volumes with reclaim policy Delete that are released or failed, or
	// whose PVC is gone. A controller would delete their disks.
	Volumes Names `json:"volumes,omitzero"`
	// DeletePolicy counts all persistent volumes with reclaim policy Delete.
	DeletePolicy int64 `json:"deletePolicy,omitempty"`
	// Jobs lists unfinished Jobs, and CronJobs lists CronJobs that are not suspended.
	Jobs     Names `json:"jobs,omitzero"`
	CronJobs Names `json:"cronJobs,omitzero"`
	// RemovedAPIs lists stored group versions that the installed API server can no longer read, with the
	// release that removed them.
	RemovedAPIs Names `json:"gone,omitzero"`
	// Deleting are objects with a deletion timestamp.
	Deleting Names `json:"deleting,omitzero"`
	// Dangling are objects all of whose owners are missing from the data: the
	// garbage collector would delete them.
	Dangling Names `json:"dangling,omitzero"`
	// Policies lists admission policies that deny everything they match, because their parameter kind is
	// missing from the data.
	Policies Names `json:"policies,omitzero"`
	// Aggregated lists aggregated APIs whose service has no ready endpoint in the data. UnconvertibleCRDs lists
	// CRDs whose conversion webhook has such a service.
	Aggregated        Names `json:"aggregated,omitzero"`
	UnconvertibleCRDs Names `json:"converters,omitzero"`
	// Unserved lists CRDs with objects stored in a version that the CRD no longer has.
	Unserved Names `json:"unserved,omitzero"`
	// Attachments lists volume attachments whose node or volume is missing from the data.
	Attachments Names `json:"attachments,omitzero"`
	// GitOps lists objects that automatically sync the cluster to a state defined elsewhere.
	GitOps Names `json:"gitOps,omitzero"`
	// Autoscalers may change the number of pods as soon as they run.
	Autoscalers Names `json:"autoscalers,omitzero"`
	// External lists services with an address or load balancer outside the cluster.
	External Names `json:"external,omitzero"`
	// Leases lists leases that are held by hosts missing from the data, or whose renewal time is ahead
	// of the host's clock.
	Leases Names `json:"leases,omitzero"`
	// OtherStores lists other stores that hold cluster state besides this etcd, and what refers to each.
	OtherStores []string `json:"stores,omitempty"`
	// Admins lists the subjects with the cluster-admin role, as "Group/NAME" or "User/NAME".
	Admins []string `json:"admins,omitempty"`
	// DataPlane lists the node components that cache API state and may need a restart, in restart order.
	DataPlane []string `json:"dataPlane,omitempty"`
	// Pods maps each node to the first eight characters of the UIDs of its pods in the data.
	Pods map[string][]string `json:"pods,omitempty"`
	// Missing lists objects that every Kubernetes cluster needs and the data lacks.
	Missing []string `json:"missing,omitempty"`
	// Unreadable are objects that could not be decoded.
	Unreadable Names `json:"unreadable,omitzero"`
}

// MaxHazardNames is the maximum length of the lists in Hazards.
const MaxHazardNames = 20

// MaxListed is the maximum length of name lists that are compared with each other. They must be
// complete, so a longer list is reported as unknown rather than truncated.
const MaxListed = 1000

// Names is a count of objects, with the first few names.
type Names struct {
	Count int64 `json:"count"`
	// First lists up to 20 of the names.
	First []string `json:"first,omitempty"`
}

// Add increments the count, and records the name unless First is full.
func (n *Names) Add(name string) {
	n.Count++
	if len(n.First) < MaxHazardNames {
		n.First = append(n.First, name)
	}
}

// Webhook is one admission webhook that fails closed.
type Webhook struct {
	// Object is "ValidatingWebhookConfiguration/NAME" or "MutatingWebhookConfiguration/NAME". Name is
	// the webhook within it.
	Object string `json:"object"`
	Name   string `json:"name"`
	// Service is NAMESPACE/NAME of the backend.
	Service string `json:"service"`
	// Intercepts lists what it intercepts, such as "pods", "nodes", "leases", "namespaces", "workloads" or
	// "everything".
	Intercepts []string `json:"hits"`
	// BackendReady is false if the service is missing from the data or has no ready endpoint.
	BackendReady bool `json:"backend"`
	// Changed is when the endpoints of its service last changed. It is known only from a running API
	// server.
	Changed time.Time `json:"changed,omitzero"`
	// Bypassed undoes what a quarantine has changed in the same object, as JSON. It is known only from a running API server.
	Bypassed string `json:"bypassed,omitempty"`
	// Namespaces lists the namespaces in the data that its selector matches. Pods is the number of
	// stored pods that match both of its selectors.
	Namespaces Names `json:"namespaces,omitzero"`
	Pods       int64 `json:"pods,omitempty"`
	// BlocksOwnBackend is true if Namespaces includes the backend's own namespace, so the backend cannot start
	// either.
	BlocksOwnBackend bool `json:"own,omitempty"`
	// Conditions is true if it has matchConditions. They were not evaluated, and may exempt some
	// requests.
	Conditions bool `json:"conditions,omitempty"`
}

// EncryptedWith is an encryption-at-rest key, as named in the prefix of stored values.
type EncryptedWith struct {
	Provider string `json:"provider"`
	Key      string `json:"key"`
	Values   int64  `json:"values"`
	// Example is the first etcd key whose value is encrypted with it.
	Example string `json:"example"`
	// Configured is true if the available encryption configuration has the key. Opened is true if the
	// key decrypted one of the values.
	Configured Known[bool] `json:"configured"`
	Opened     Known[bool] `json:"opened"`
}
