package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// Bypass connects a kubelet to one API server instead of the load balancer, until its next restart.
//
// Since Kubernetes 1.27, a kubelet that has not reached the API yet makes two requests before it mounts a new pod's
// volumes (pkg/kubelet/volumemanager/reconciler, updateReconstructedFromNodeStatus). A load balancer without backends
// accepts and closes connections, which client-go retries for ten seconds. A stopped API server refuses them at once.
type Bypass struct {
	// Kubeconfig is the kubelet's kubeconfig, and Server the URL that replaces the one in it.
	Kubeconfig string `json:"kubeconfig"`
	Server     string `json:"server"`
}

// IsZero reports whether the kubelet starts with its own kubeconfig.
func (b Bypass) IsZero() bool { return b == Bypass{} }

// describe adds the bypass to the text of a restart.
func (b Bypass) describe(restart i18n.Text) i18n.Text {
	if b.IsZero() {
		return restart
	}
	return i18n.New("action.bypass", "%s. Until the kubelet's next restart, it uses %s instead of the load balancer", restart, b.Server)
}
