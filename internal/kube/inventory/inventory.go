// Package inventory summarizes the stored objects of a cluster, whether or not it is running: what
// runs where, on which volumes, and with which permissions. It does not evaluate them.
// Package ingest fills an inventory.
package inventory

import (
	"time"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Meta is the metadata that is kept for every object.
type Meta struct {
	edit.Ref
	UID      string
	Created  time.Time
	Deleting bool
	// Owners holds the UIDs of the object's owners.
	Owners []string
}

// ID returns NAMESPACE/NAME.
func (m Meta) ID() string { return m.Namespace + "/" + m.Name }

// FullObject is an object with all its fields.
type FullObject struct {
	Meta
	Object edit.Object
}

// QuarantineLabel is the label on objects that a quarantine created or changed.
const QuarantineLabel = "salvor-quarantine"

// Inventory holds a cluster's objects, in the order in which they were added.
type Inventory struct {
	All         []Meta
	Nodes       []Node
	Pods        []Pod
	Volumes     []Volume
	Claims      map[string]Claim // by ID
	Jobs        []Meta           // only unfinished ones
	CronJobs    []CronJob        // only those that are not suspended
	Autoscalers []Autoscaler
	Webhooks    []Webhooks
	Bindings    []Binding
	Leases      []Lease
	// Backends maps a Service ID to the UIDs of its ready Pods. An endpoint that is not a Pod has an
	// empty UID.
	Backends map[string][]string
	// Attached maps a volume name to the nodes that it is attached to.
	Attached map[string][]string
	// Revisions maps a StatefulSet's UID to its update revision.
	Revisions map[string]string
	// APIServers lists the addresses of the API servers that have a master lease.
	APIServers []string
	// Marked holds the objects with QuarantineLabel, and Backups the Velero and volume snapshot objects.
	Marked, Backups []FullObject
	// CAConfigMaps lists the ConfigMaps that publish the cluster's CA. Tokens holds the IDs of service
	// account token Secrets.
	CAConfigMaps []CAConfigMap
	Tokens       []string
	// KubeadmConfig and KubeletConfig are the configurations that kubeadm has stored, as YAML.
	KubeadmConfig, KubeletConfig string
	// DeployAccounts holds the IDs of the service accounts that Flux or kapp-controller is told to deploy as.
	DeployAccounts []string
	// Prefixes has the --etcd-prefix of each cluster with a kube-system namespace. Only /registry is read.
	Prefixes []string
	// Unread counts the objects that are encrypted or cannot be decoded, by resource.
	Unread map[string]int
	// Encrypted has the resources of which an object is encrypted.
	Encrypted map[string]bool

	roleAllowsWrites map[edit.Ref]bool // whether each role allows writes
	roleImpersonates map[edit.Ref]Impersonation
	// An unreadable object has no known UID, so an owner is looked up among them by name.
	unreadable map[ObjectName]bool
	owners     map[string]ObjectName // by UID; the namespace is that of a dependent
}

// New returns an empty Inventory.
func New() *Inventory {
	return &Inventory{Claims: map[string]Claim{}, Backends: map[string][]string{}, Attached: map[string][]string{},
		Revisions: map[string]string{}, Unread: map[string]int{}, Encrypted: map[string]bool{}, roleAllowsWrites: map[edit.Ref]bool{},
		unreadable: map[ObjectName]bool{}, owners: map[string]ObjectName{}, roleImpersonates: map[edit.Ref]Impersonation{}}
}
