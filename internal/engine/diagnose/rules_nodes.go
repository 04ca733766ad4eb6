package diagnose

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of nodes, by what the API says of them.
const (
	NodesDown     Code = "nodes-not-ready-together"
	NodesNotReady Code = "node-not-ready"
	PhantomPods   Code = "phantom-pods"
)

// nodeRules are nodes, by what the API says of them.
func nodeRules() []rule {
	return []rule{
		{
			code: NodesDown, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{KubeletCertExpired, KubeletDown, RuntimeDown, APICertExpired, BalancerDown, AddressOnTwoHosts, ClockSkew, RVRegressed, CannotReadClient, APIOverloaded},
			find:   findNodesDown, gives: []string{"down", "all"},
			passing: true,
			title:   text{"Most nodes became NotReady together", "多数节点同时 NotReady"},
			finding: text{
				"{down} of {all} nodes are NotReady at the same time: they share one cause (certificates, the load balancer, clocks, the network).",
				"{all} 个节点中有 {down} 个同时 NotReady：原因是共同的（证书、负载均衡、时钟、网络），不在单个节点。",
			},
			repair: text{
				"Keep the controller manager from evicting pods until the kubelets are back: stop it, or run it with --controllers=*,-nodelifecycle. Then find what the nodes share.",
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
			causes: []Code{KubeletCertExpired, KubeletDown, RuntimeDown, KubeletRefuses, NodeDiskFull, HostUnreachable, HostGivenUp, ClockSkew, BalancerDown, APIOverloaded},
			find:   findNodesNotReady, gives: []string{"node", "why"},
			passing: true,
			title:   text{"Node is NotReady", "节点 NotReady"},
			finding: text{
				"Node {node} is NotReady: {why}.",
				"节点 {node} NotReady：{why}。",
			},
			repair: text{
				"Check its kubelet and its container runtime. If the machine is in salvor.yaml, `salvor diagnose` may name the cause.",
				"检查它的 kubelet 和容器运行时。如果该机器在 salvor.yaml 中，`salvor diagnose` 可能指出原因。",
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
			find:   findPhantoms, gives: []string{"count", "names"},
			rate: ratePhantoms, passing: true,
			title: text{"Pods run that the API does not know", "有 API 中不存在的 Pod 在运行"},
			finding: text{
				"{subject}: {count} pods run that the API does not have on this node: {names}. They keep ports, addresses and volumes, and kubectl does not show them.",
				"{subject}：有 {count} 个 Pod 在运行，但 API 中该节点上没有它们：{names}。它们占用端口、地址和卷，kubectl 却看不到。",
			},
			repair: text{
				"Restart the kubelet: it ends pods that the API does not have. If some stay, find out what they are, then stop them (`crictl stopp ID`).",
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

// together is how many nodes have to be gone, and which share of all, to be one
// failure and not several.
const (
	togetherLeast = 3
	togetherShare = 0.5
)

// notReady lists the nodes that are not ready, as the first API server that
// tells has them.
func (v view) notReady() (down []cluster.NodeState, all int, source string) {
	for _, o := range v.objects() {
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

func (v view) downTogether() bool {
	down, all, _ := v.notReady()
	return len(down) >= togetherLeast && float64(len(down)) >= togetherShare*float64(all)
}

func nodeEvidence(n cluster.NodeState, source string) string {
	renewed := "never"
	if !n.Renewed.IsZero() {
		renewed = stamp(n.Renewed)
	}
	return fmt.Sprintf("%s: node %s is not ready (%s), its lease was last renewed %s", source, n.Name, n.Why, renewed)
}

// findNodesDown finds that most nodes went together: the cause is common to
// them, and eviction must not begin.
func findNodesDown(v view) []sighting {
	down, all, source := v.notReady()
	if !v.downTogether() {
		return nil
	}
	s := sighting{subject: "kubernetes", args: []any{len(down), all}}
	for _, n := range down[:min(len(down), cluster.MaxHazardNames)] {
		s.evidence = append(s.evidence, nodeEvidence(n, source))
	}
	return []sighting{s}
}

// findNodesNotReady finds single nodes that are not ready.
func findNodesNotReady(v view) []sighting {
	down, _, source := v.notReady()
	if v.downTogether() {
		return nil
	}
	var out []sighting
	for _, n := range down {
		out = append(out, sighting{v.hostOfNode(n.Name), []any{n.Name, n.Why}, []string{nodeEvidence(n, source)}})
	}
	return out
}

// hostOfNode is the machine that a node runs on, or the node's own name where
// the configuration does not have it.
func (v view) hostOfNode(node string) string {
	for _, n := range v.facts.Config.Kubernetes.Nodes {
		if n.NodeName() == node {
			return n.Host
		}
	}
	return node
}

// fresh is how young a pod may be, in seconds, and not yet, or no more, be in the API's
// answer: both questions are asked one after the other.
const fresh = 30

// findPhantoms finds pods that run on a machine and that the API does not have
// there: it was put back to before they were made, or lost them.
func findPhantoms(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		o := h.Node.Objects.Value
		if !h.Reached.OK || !h.Node.Objects.OK || !o.Pods.OK || !h.Node.Pods.OK {
			continue
		}
		known := map[string]bool{}
		for _, u := range o.Pods.Value {
			known[u] = true
		}
		s := sighting{subject: h.Name}
		var names []string
		for _, p := range h.Node.Pods.Value {
			if age := v.clockOf(h).Sub(p.Created).Seconds(); known[p.UID] || age >= 0 && age < fresh {
				continue
			}
			names = append(names, p.Namespace+"/"+p.Name)
			if len(s.evidence) < cluster.MaxHazardNames {
				s.evidence = append(s.evidence, fmt.Sprintf("pod %s/%s (uid %s) runs since %s; %s has no such pod on this node", p.Namespace, p.Name, p.UID, stamp(p.Created), o.URL))
			}
		}
		if len(names) > 0 {
			s.args = []any{len(names), some(names)}
			out = append(out, s)
		}
	}
	return out
}

// ratePhantoms: pods that are just being deleted run on for a while.
func ratePhantoms(view, sighting) (Confidence, []string) {
	return Likely, []string{"a pod that was deleted a moment ago runs on until its grace period ends"}
}
