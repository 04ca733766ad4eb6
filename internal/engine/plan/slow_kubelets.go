package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
)

// A kubelet that has not reached the API since it started makes two requests before it mounts a new pod's volumes
// (pkg/kubelet/volumemanager/reconciler, updateReconstructedFromNodeStatus). During an outage a load balancer
// accepts and closes connections, so each request takes ten seconds of retries.
const (
	firstSlowKubelet = 27 // the minor version that introduced these requests
	firstFastKubelet = 36 // the oldest later one that is known to start pods without the delay
)

// restartMayDelayPods reports whether a node's running kubelet is better left alone until the API is back.
func (in *inputs) restartMayDelayPods(n cluster.Node) bool {
	h, _ := in.facts.Host(n.Host)
	minor := in.kubernetesMinor(n)
	tooOld := minor > 0 && minor < firstSlowKubelet
	return h.Node.Kubernetes.Value.Kubelet.Value.Active == "active" && in.usesBalancer(n) && !tooOld
}

// startsSlowlyWithoutAPI reports whether a member's kubelet has the delay. One that is running counts too,
// because it must be restarted if the member is in a crash backoff.
func (in *inputs) startsSlowlyWithoutAPI(m cluster.Member) bool {
	n, _ := in.facts.Config.Node(m.Host)
	minor := in.kubernetesMinor(n)
	return m.Run.StaticPod != "" && in.usesBalancer(n) && minor >= firstSlowKubelet && minor < firstFastKubelet
}

// usesBalancer reports whether a node's kubelet reaches the API through the load balancer.
func (in *inputs) usesBalancer(n cluster.Node) bool {
	h, _ := in.facts.Host(n.Host)
	balancer := in.facts.Config.Kubernetes.LoadBalancer
	return balancer != "" && slices.ContainsFunc(h.Node.Kubernetes.Value.Configs, func(c cluster.KubeConfig) bool {
		return filepath.Base(c.Path) == "kubelet.conf" && c.Server.Value == balancer
	})
}

// kubernetesMinor returns the minor version of a node's API server, or 0 if it is unknown. The kubelet is never newer.
func (in *inputs) kubernetesMinor(n cluster.Node) int {
	h, _ := in.facts.Host(n.Host)
	for _, m := range h.Node.Kubernetes.Value.Manifests.Value {
		if m.Path == n.APIServer.StaticPod {
			_, tag, _ := strings.Cut(filepath.Base(m.Pod.Value.Image), ":")
			return kube.Minor(tag)
		}
	}
	return 0
}
