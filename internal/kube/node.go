package kube

// NodeInfo describes the host of a stored Node.
type NodeInfo struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses,omitempty"` // internal IPs
	Kubelet   string   `json:"kubelet,omitempty"`   // the kubelet version
	Runtime   string   `json:"runtime,omitempty"`
	OS        string   `json:"os,omitempty"`
	Kernel    string   `json:"kernel,omitempty"`
	Control   bool     `json:"controlPlane,omitempty"` // the node has a control plane role label
}
