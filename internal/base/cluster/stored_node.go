package cluster

import "time"

// StoredNode is a Node object in the cluster's data.
type StoredNode struct {
	Name string `json:"name"`
	// Address is the node's internal IP address.
	Address string `json:"address"`
	// Renewed is when its kubelet last renewed its lease.
	Renewed time.Time `json:"renewed"`
	// ControlPlane is set if the node has the label of that role.
	ControlPlane bool `json:"controlPlane,omitempty"`
}
