package hazard

import (
	"slices"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// uidPrefixLen is how many characters of a Pod's UID are kept, enough to distinguish the Pods on
// one node.
const uidPrefixLen = 8

// recordPod records a Pod's labels and, if it should be running on a node, its UID. That includes
// nodes that are not configured, because workers may be discovered after the scan.
func (s *Scan) recordPod(p kube.ObjectKey, value []byte, o kube.Metadata) error {
	s.pods = append(s.pods, pod{p.Namespace, o.Labels})
	s.recordAPIServer(p, value, o)
	if len(s.configuredNodes) == 0 {
		return nil
	}
	node, runs, err := typed.PodNode(value)
	if err != nil {
		return err
	}
	if runs && node != "" {
		if s.out.Pods == nil {
			s.out.Pods = map[string][]string{}
		}
		s.out.Pods[node] = append(s.out.Pods[node], o.UID[:min(len(o.UID), uidPrefixLen)])
	}
	return nil
}

// dataPlaneRank returns a workload's position in the data plane's dependency order, starting at 1:
// kube-proxy, the Pod network, DNS, ingress. It returns 0 for other workloads.
func dataPlaneRank(p kube.ObjectKey) int {
	return slices.Index(kube.Layers(), kube.LayerOf(p.Namespace, p.Name)) + 1
}
