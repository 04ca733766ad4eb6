package typed

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// SameNodeSpec reports whether two stored Nodes have the same UID and spec. A Node has no generation
// that would show this, and its kubelet rewrites the status every few minutes.
func SameNodeSpec(a, b []byte) bool {
	var x, y corev1.Node
	return kube.Unmarshal(a, &x) == nil && kube.Unmarshal(b, &y) == nil && x.UID == y.UID && reflect.DeepEqual(x.Spec, y.Spec)
}

// ConfigMap returns the data of a stored ConfigMap.
func ConfigMap(value []byte) (map[string]string, error) {
	var c corev1.ConfigMap
	if err := kube.Unmarshal(value, &c); err != nil {
		return nil, err
	}
	return c.Data, nil
}

// ServiceAccountToken is the type of Secrets that hold a service account token.
const ServiceAccountToken = string(corev1.SecretTypeServiceAccountToken)

// StoredNode reads a stored Node.
func StoredNode(value []byte) (kube.NodeInfo, error) {
	var n corev1.Node
	if err := kube.Unmarshal(value, &n); err != nil {
		return kube.NodeInfo{}, err
	}
	i := kube.NodeInfo{Name: n.Name, Kubelet: n.Status.NodeInfo.KubeletVersion, Runtime: n.Status.NodeInfo.ContainerRuntimeVersion,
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
