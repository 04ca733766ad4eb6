package kube

import (
	corev1 "k8s.io/api/core/v1"
)

// ConfigMap returns the data of a stored ConfigMap.
func ConfigMap(value []byte) (map[string]string, error) {
	var c corev1.ConfigMap
	if err := decodeTyped(value, &c); err != nil {
		return nil, err
	}
	return c.Data, nil
}

// ServiceAccountToken is the type of Secrets that hold a service account token.
const ServiceAccountToken = string(corev1.SecretTypeServiceAccountToken)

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

// StoredNode reads a stored Node.
func StoredNode(value []byte) (NodeInfo, error) {
	var n corev1.Node
	if err := decodeTyped(value, &n); err != nil {
		return NodeInfo{}, err
	}
	i := NodeInfo{Name: n.Name, Kubelet: n.Status.NodeInfo.KubeletVersion, Runtime: n.Status.NodeInfo.ContainerRuntimeVersion,
		OS: n.Status.NodeInfo.OSImage, Kernel: n.Status.NodeInfo.KernelVersion}
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			i.Addresses = append(i.Addresses, a.Address)
		}
	}
	for _, l := range []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"} {
		if _, ok := n.Labels[l]; ok {
			i.Control = true
		}
	}
	return i, nil
}
