package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for Kubernetes nodes.
const (
	NodesDown     Code = "nodes-not-ready-together"
	NodesNotReady Code = "node-not-ready"
	PhantomPods   Code = "phantom-pods"
)

// nodeRules detects node problems from the objects in the API.
func nodeRules() []rule {
	return []rule{
		{
			code: NodesDown, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{PortUnreachable, KubeletCertExpired, KubeletDown, RuntimeDown, APICertExpired, BalancerDown, AddressOnTwoHosts, ClockSkew, RVRegressed, ClientsUnauthorized, APIOverloaded},
			find:   findNodesDown, params: []string{"down", "all"},
			transient:  true,
			title:      "Most nodes became NotReady together",
			finding:    "{down} of {all} {node|nodes} {down:all:is|are} NotReady at the same time, so there is a common cause, such as certificates, the load balancer, clocks or the network.",
			repair:     "Keep the controller manager from evicting pods until the kubelets are back: stop it, or run it with --controllers=*,-nodelifecycle. Then find the common cause.",
			wrong:      "Deleting nodes or force-deleting pods: when the kubelets are back, pods run twice or are killed.",
			messages:   []string{"NodeStatusUnknown: Kubelet stopped posting node status.", "Entering master disruption mode"},
			references: []string{"kubernetes/kubernetes#28832", "kubernetes/kubernetes#105617", "kubernetes/kubernetes#24200"},
		},
		{
			code: NodesNotReady, severity: Warning, needs: []Need{NeedObjects},
			causes: []Code{PortUnreachable, KubeletCertExpired, KubeletDown, RuntimeDown, KubeletRefuses, NodeDiskFull, HostUnreachable, HostGivenUp, ClockSkew, BalancerDown, APIOverloaded, NodePassword},
			find:   findNodesNotReady, params: []string{"node", "why"},
			transient: true,
			title:     "Node is NotReady",
			finding:   "Node {node} is NotReady: {why}.",
			repair:    "Check its kubelet and its container runtime. If the host is in salvor.yaml, `salvor diagnose` may name the cause.",
			wrong:     "Deleting the Node object first.",
			messages:  []string{"NodeStatusUnknown: Kubelet stopped posting node status.", "KubeletNotReady: container runtime network not ready"},
		},
		{
			code: PhantomPods, severity: Warning, needs: []Need{NeedObjects, NeedPods},
			causes: []Code{RVRegressed},
			find:   findPodsMissingFromAPI, params: []string{"count", "names"},
			rate: ratePhantoms, transient: true,
			title:      "Running pods are missing from the API",
			finding:    "{subject}: {count} {pod is|pods are} running on this node but {is|are} not in the API: {names}. {count:It keeps|They keep} ports, addresses and volumes, and kubectl does not show {count:it|them}.",
			repair:     "Restart the kubelet, which stops pods that are not in the API. If some remain, find out what they are, then stop them (`crictl stopp ID`).",
			wrong:      "Leaving them until ports and volumes conflict.",
			references: []string{"kubernetes/kubernetes#131115", "kubernetes/kubernetes#56212"},
		},
	}
}

// Nodes count as failing together if at least this many, and this fraction of all, are not ready.
const (
	massFailureMinNodes = 3
	massFailureRatio    = 0.5
)

// nodesNotReady returns the nodes that are not ready, according to the first API server that lists them.
func nodesNotReady(v view.Cluster) (down []cluster.NodeState, total int, source string) {
	for _, o := range objectsByHost(v) {
		if !o.Nodes.OK {
			continue
		}
		for _, n := range o.Nodes.Value {
			if !n.Ready {
				down = append(down, n)
			}
		}
		return down, len(o.Nodes.Value), o.host + ": " + o.URL
	}
	return nil, 0, ""
}

func mostNodesNotReady(v view.Cluster) bool {
	down, total, _ := nodesNotReady(v)
	return len(down) >= massFailureMinNodes && float64(len(down)) >= massFailureRatio*float64(total)
}

func nodeEvidence(n cluster.NodeState, source string) i18n.Text {
	if n.Renewed.IsZero() {
		return i18n.Textf("%s: node %s is not ready (%s); its lease was never renewed", source, n.Name, n.Why)
	}
	return i18n.Textf("%s: node %s is not ready (%s); its lease was last renewed at %s", source, n.Name, n.Why, formatTime(n.Renewed))
}

// findNodesDown reports that most nodes are not ready at once. They share a cause, and their pods
// must not be evicted.
func findNodesDown(v view.Cluster) []occurrence {
	down, total, source := nodesNotReady(v)
	if !mostNodesNotReady(v) {
		return nil
	}
	s := occurrence{subject: "kubernetes", args: []any{len(down), total}}
	for _, n := range down[:min(len(down), cluster.MaxHazardNames)] {
		s.evidence = append(s.evidence, nodeEvidence(n, source))
	}
	return []occurrence{s}
}

// findNodesNotReady finds individual nodes that are not ready.
func findNodesNotReady(v view.Cluster) []occurrence {
	down, _, source := nodesNotReady(v)
	if mostNodesNotReady(v) {
		return nil
	}
	var out []occurrence
	for _, n := range down {
		out = append(out, occurrenceOf(hostOfNode(v, n.Name), []any{n.Name, n.Why}, nodeEvidence(n, source)))
	}
	return out
}

// hostOfNode returns the host of a node, or the node's name if it is not in the configuration.
func hostOfNode(v view.Cluster, node string) string {
	for _, n := range v.Facts.Config.Kubernetes.Nodes {
		if n.NodeName() == node {
			return n.Host
		}
	}
	return node
}

// newPodSeconds is the age below which a pod may be missing from the API's response only because the
// runtime and the API were queried at different times.
const newPodSeconds = 30

// findPodsMissingFromAPI finds pods that run on a host but are not in the API. The data was restored from
// before they were created, or has lost them.
func findPodsMissingFromAPI(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		o := h.Node.Objects.Value
		if !h.Reached.OK || !h.Node.Objects.OK || !o.Pods.OK || !h.Node.Pods.OK {
			continue
		}
		known := map[string]bool{}
		for _, u := range o.Pods.Value {
			known[u] = true
		}
		s := occurrence{subject: h.Name}
		var names []string
		for _, p := range h.Node.Pods.Value {
			age := clockOf(v, h).Sub(p.Created).Seconds()
			if justCreated := age >= 0 && age < newPodSeconds; known[p.UID] || justCreated {
				continue
			}
			names = append(names, p.Namespace+"/"+p.Name)
			if len(s.evidence) < cluster.MaxHazardNames {
				s.evidence = append(s.evidence, i18n.Textf("pod %s/%s (UID %s) has been running since %s, but %s lists no such pod on this node", p.Namespace, p.Name, p.UID, formatTime(p.Created), o.URL))
			}
		}
		if len(names) > 0 {
			s.args = []any{len(names), view.FirstFew(names)}
			out = append(out, s)
		}
	}
	return out
}

// ratePhantoms is never certain, because a deleted pod keeps running for a while.
func ratePhantoms(view.Cluster, occurrence) (Confidence, []i18n.Text) {
	return Likely, []i18n.Text{i18n.Textf("a pod that was just deleted keeps running until its grace period ends")}
}
