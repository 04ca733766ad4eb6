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
			causes: []Code{KubeletCertExpired, KubeletDown, RuntimeDown, APICertExpired, BalancerDown, AddressOnTwoHosts, ClockSkew, RVRegressed, ClientsUnauthorized, APIOverloaded},
			find:   findNodesDown, params: []string{"down", "all"},
			transient: true,
			title:     text{"Most nodes became NotReady together", "多数节点同时 NotReady"},
			finding: text{
				"{down} of {all} nodes are NotReady at the same time, so there is a common cause, such as certificates, the load balancer, clocks or the network.",
				"{all} 个节点中有 {down} 个同时 NotReady：原因是共同的（证书、负载均衡、时钟、网络），不在单个节点。",
			},
			repair: text{
				"Keep the controller manager from evicting pods until the kubelets are back: stop it, or run it with --controllers=*,-nodelifecycle. Then find the common cause.",
				"kubelet 恢复之前，不要让 controller-manager 驱逐 Pod：停掉它，或加参数 --controllers=*,-nodelifecycle。然后找出共同的原因。",
			},
			wrong: text{
				"Deleting nodes or force-deleting pods: when the kubelets are back, pods run twice or are killed.",
				"删除节点或强制删除 Pod：kubelet 恢复后，Pod 会重复运行或被杀掉。",
			},
			messages:   []string{"NodeStatusUnknown: Kubelet stopped posting node status.", "Entering master disruption mode"},
			references: []string{"kubernetes/kubernetes#28832", "kubernetes/kubernetes#105617", "kubernetes/kubernetes#24200"},
		},
		{
			code: NodesNotReady, severity: Warning, needs: []Need{NeedObjects},
			causes: []Code{KubeletCertExpired, KubeletDown, RuntimeDown, KubeletRefuses, NodeDiskFull, HostUnreachable, HostGivenUp, ClockSkew, BalancerDown, APIOverloaded, NodePassword},
			find:   findNodesNotReady, params: []string{"node", "why"},
			transient: true,
			title:     text{"Node is NotReady", "节点 NotReady"},
			finding: text{
				"Node {node} is NotReady: {why}.",
				"节点 {node} NotReady：{why}。",
			},
			repair: text{
				"Check its kubelet and its container runtime. If the host is in salvor.yaml, `salvor diagnose` may name the cause.",
				"检查它的 kubelet 和容器运行时。如果该主机在 salvor.yaml 中，`salvor diagnose` 可能指出原因。",
			},
			wrong: text{
				"Deleting the Node object first.",
				"先删除 Node 对象。",
			},
			messages: []string{"NodeStatusUnknown: Kubelet stopped posting node status.", "KubeletNotReady: container runtime network not ready"},
		},
		{
			code: PhantomPods, severity: Warning, needs: []Need{NeedObjects, NeedPods},
			causes: []Code{RVRegressed},
			find:   findPodsMissingFromAPI, params: []string{"count", "names"},
			rate: ratePhantoms, transient: true,
			title: text{"Running pods are missing from the API", "有 API 中不存在的 Pod 在运行"},
			finding: text{
				"{subject}: {count} pods are running on this node but are not in the API: {names}. They keep ports, addresses and volumes, and kubectl does not show them.",
				"{subject}：有 {count} 个 Pod 在运行，但 API 中该节点上没有它们：{names}。它们占用端口、地址和卷，kubectl 却看不到。",
			},
			repair: text{
				"Restart the kubelet, which stops pods that are not in the API. If some remain, find out what they are, then stop them (`crictl stopp ID`).",
				"重启 kubelet：它会停掉 API 中不存在的 Pod。如果还有残留，先弄清是什么，再停止（`crictl stopp ID`）。",
			},
			wrong: text{
				"Leaving them until ports and volumes conflict.",
				"放着不管，直到端口和卷冲突。",
			},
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
