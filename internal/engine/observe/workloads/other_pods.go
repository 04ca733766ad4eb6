package workloads

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
)

const (
	// discardPort is closed in almost every pod, so that no application sees the connection.
	discardPort = 9
	// settledAfter is how long a pod must have been ready to stand for its node.
	settledAfter = 10 * time.Second
)

// reachOtherPods connects to a pod on each of some other nodes. It leaves out the nodes without a pod that
// is open to everyone.
func (n Node) reachOtherPods(ctx context.Context, nodes []string) []cluster.NodeRequest {
	all := wait.Parallel(nodes, func(node string) cluster.NodeRequest { return n.reachPodOn(ctx, node) })
	return slices.DeleteFunc(all, func(r cluster.NodeRequest) bool { return r.Address == "" })
}

func (n Node) reachPodOn(ctx context.Context, node string) (result cluster.NodeRequest) {
	pods, _ := n.API.ActivePodsOn(ctx, node) // the node's own requests show whether the API works
	pods = n.unrestrictedPods(ctx, slices.DeleteFunc(pods, func(p corev1.Pod) bool {
		ignoresClosedPorts := p.Spec.NodeSelector[corev1.LabelOSStable] == string(corev1.Windows)
		return ignoresClosedPorts || !isSettled(p, time.Now())
	}))
	pods = pods[:min(len(pods), maxClients)]
	for _, r := range wait.Parallel(pods, func(p corev1.Pod) cluster.NodeRequest { return reachAnyPort(ctx, p) }) {
		if !result.Succeeded() {
			result = r
		}
	}
	if result.Error != "" {
		if mayBeFiltered, err := n.API.HasPluginPolicy(ctx, namespacesOf(pods)); mayBeFiltered || err != nil {
			return cluster.NodeRequest{}
		}
	}
	result.Node = node
	return result
}

// reachAnyPort falls back to a port that the pod serves, because a firewall between the nodes may pass only those.
func reachAnyPort(ctx context.Context, p corev1.Pod) cluster.NodeRequest {
	var served []corev1.ContainerPort
	for _, c := range p.Spec.Containers {
		served = append(served, c.Ports...)
	}
	i := slices.IndexFunc(served, func(port corev1.ContainerPort) bool { return port.Protocol == corev1.ProtocolTCP })
	if i < 0 {
		return reachPod(ctx, p.Status.PodIP, discardPort)
	}
	briefly, cancel := context.WithTimeout(ctx, requestTimeout/3)
	defer cancel()
	if r := reachPod(briefly, p.Status.PodIP, discardPort); r.Succeeded() {
		return r
	}
	return reachPod(ctx, p.Status.PodIP, int(served[i].ContainerPort))
}

func isSettled(p corev1.Pod, now time.Time) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue && now.Sub(c.LastTransitionTime.Time) >= settledAfter
	})
}

// namespacesOf returns the namespaces of the pods that use the pod network.
func namespacesOf(pods []corev1.Pod) (all []string) {
	for _, p := range pods {
		if !isUnusual(p) {
			all = append(all, p.Namespace)
		}
	}
	return all
}
