package inventory

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
)

// Node is a Kubernetes Node.
type Node struct {
	Meta
	Ready, Cordoned bool
	// Since is the last transition time of the Ready condition.
	Since time.Time
	// Address is the internal IP, and Kubelet the kubelet's host:port.
	Address, Kubelet string
	// Version is the kubelet version.
	Version, Kernel, Image, Runtime, ProviderID string
	Labels, Annotations                         map[string]string
	// Taints holds the keys of the node's taints.
	Taints []string
}

// Zone returns the node's topology zone.
func (n Node) Zone() string { return n.Labels["topology.kubernetes.io/zone"] }

// Node finds a node by its name.
func (in *Inventory) Node(name string) (Node, bool) {
	if i := slices.IndexFunc(in.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return in.Nodes[i], true
	}
	return Node{}, false
}

// Minor returns the highest minor version of any kubelet, or 0 if there are no nodes. A kubelet is
// never newer than the API server.
func (in *Inventory) Minor() (newest int) {
	for _, n := range in.Nodes {
		newest = max(newest, kube.Minor(n.Version))
	}
	return newest
}

// Pod is a Pod that has not terminated and is not the mirror of a static Pod.
type Pod struct {
	Meta
	Node, Phase string
	// Account is the ID of its service account, and Claims holds the IDs of its PVCs.
	Account        string
	Claims, Images []string
	// Controller is the KIND/NAME of its controlling owner.
	Controller string
	// RunsToCompletion is true if the Pod runs to completion: its restart policy is Never or OnFailure.
	RunsToCompletion, Ready bool
}

// CronJob is a CronJob that is not suspended.
type CronJob struct {
	Meta
	Schedule, Zone string
	// Last is when it was last scheduled or, if never, when it was created.
	Last time.Time
}

// Autoscaler is a HorizontalPodAutoscaler with its current and desired replica counts.
type Autoscaler struct {
	Meta
	Target                           string
	CurrentReplicas, DesiredReplicas int32
	// Refused is true if its scale update was rejected. Its status then lacks the desired count.
	Refused bool
}

// Lease is a Kubernetes Lease.
type Lease struct {
	Meta
	Holder  string
	Renewed time.Time
}
