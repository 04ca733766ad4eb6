package rules

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Finding codes for hosts and pods that differ from those in the data.
const (
	HazardLeases  Code = "hazard-masterleases-stale"
	HazardHolders Code = "hazard-leases-of-gone-holders"
	HazardNodes   Code = "hazard-nodes-differ"
	HazardPods    Code = "hazard-pods-not-in-data"
)

// hazardNodeRules detects hosts and pods that differ from those in the data.
func hazardNodeRules() []rule {
	return []rule{
		{
			code: HazardLeases, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardLeases, params: []string{"count", "names"},
			transient: true,
			title:     text{"Data lists API servers that no longer exist", "数据中有已不存在的 API server"},
			finding: text{
				"{subject}: {count} API server addresses in the data belong to no host: {names}. Connections to the Service \"kubernetes\" hang when they are sent there.",
				"{subject}：数据中有 {count} 个 API server 地址不属于任何主机：{names}。访问 Service“kubernetes”时，被转发到这些地址的连接会卡住。",
			},
			repair: text{
				"After the restore, delete their keys /registry/masterleases/ADDRESS.",
				"恢复后，在 etcd 中删除对应的键 /registry/masterleases/地址。",
			},
			wrong: text{
				"Deleting the Service \"kubernetes\".",
				"删除 Service“kubernetes”。",
			},
			references: []string{"kubernetes/kubernetes#86812", "kopeio/etcd-manager#248"},
		},
		{
			code: HazardHolders, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Leases }), params: []string{"count", "names"},
			transient: true,
			title:     text{"Leases in the data belong to holders that are gone", "数据中 Lease 的持有者已不存在"},
			finding: text{
				"{subject}: {count} leases belong to hosts that are gone, or have a renewal time in the future: {names}. Controllers wait until they expire, and API servers that no longer exist stay listed for an hour.",
				"{subject}：{count} 个 Lease 的持有者已不存在，或续约时间晚于现在：{names}。控制器要等它们过期，已不存在的 API server 还会被列出一小时。",
			},
			repair: text{
				"Check the clocks first. Then wait, or delete the leases that cause a delay.",
				"先核对时钟；然后等待，或删除影响恢复的 Lease。",
			},
			wrong: text{
				"Restarting controllers repeatedly: they still have to wait for the lease.",
				"反复重启控制器：还是得等。",
			},
		},
		{
			code: HazardNodes, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNodes, params: []string{"extra", "extraNames", "missing", "missingNames"},
			transient: true,
			title:     text{"Nodes in the data differ from the current nodes", "数据中的节点与现在不一致"},
			finding: text{
				"{subject}: the nodes differ.{ {extra} nodes in the data are not in salvor.yaml ({extraNames}).}{ {missing} nodes in salvor.yaml are not in the data ({missingNames}).}",
				"{subject}：节点不一致。{数据中有 {extra} 个节点不在 salvor.yaml 中（{extraNames}）。}{salvor.yaml 中有 {missing} 个节点不在数据中（{missingNames}）。}",
			},
			repair: text{
				"Delete the nodes that no longer exist. Restart the kubelets of the new nodes so that they register.",
				"删除已不存在的节点；重启新节点的 kubelet，让它们重新注册。",
			},
			wrong: text{
				"Waiting for new nodes to appear by themselves.",
				"等新节点自己出现。",
			},
			references: []string{"k0sproject/k0sctl#971"},
		},
		{
			code: HazardPods, severity: Warning, needs: []Need{NeedHazards, NeedPods},
			hazard: hazardPodsMissingFromData, params: []string{"count", "names"},
			transient: true,
			title:     text{"Running pods are not in the data", "正在运行的 Pod 不在数据中"},
			finding: text{
				"{subject}: {count} pods are running on the hosts but are not in the data: {names}. After a restore kubectl does not show them, and they keep ports, devices and volumes.",
				"{subject}：主机上有 {count} 个正在运行的 Pod 不在数据中：{names}。恢复后 kubectl 看不到它们，但它们仍占用端口、设备和卷。",
			},
			repair: text{
				"Record them. After the restore, restart the kubelets before the controllers start: a kubelet stops pods that are not in the API.",
				"先记录下来。恢复后，在控制器启动之前重启 kubelet：它会停掉 API 中不存在的 Pod。",
			},
			wrong: text{
				"Letting controllers start them a second time.",
				"让控制器再启动一份。",
			},
			references: []string{"kubernetes/kubernetes#131115", "kubernetes/kubernetes#56212"},
		},
	}
}

// hazardLeases finds API server addresses in the data that no configured host has.
func hazardLeases(v view.Cluster, data restoreData) []occurrence {
	known := apiAddresses(v)
	stale := slices.DeleteFunc(slices.Clone(data.hazards.MasterLeases), func(address string) bool { return known[address] })
	if len(stale) > 0 && len(known) > 0 {
		return data.report([]any{len(stale), view.FirstFew(stale)}, verbatim(stale)...)
	}
	return nil
}

// apiAddresses returns the known addresses of the API servers.
func apiAddresses(v view.Cluster) map[string]bool {
	out := map[string]bool{}
	for _, h := range v.Facts.Hosts {
		for _, a := range h.Node.APIServers {
			if a.Direct {
				out[urlHost(a.URL)] = true
			}
		}
	}
	for _, n := range v.Facts.Config.Kubernetes.Nodes {
		if n.API != "" {
			out[urlHost(n.API)] = true
		}
	}
	return out
}

// hazardNodes compares the nodes in the data with those in the configuration.
func hazardNodes(v view.Cluster, data restoreData) []occurrence {
	inventory := map[string]bool{}
	for _, n := range v.Facts.Config.Kubernetes.Nodes {
		inventory[n.NodeName()] = true
	}
	if len(inventory) == 0 {
		return nil
	}
	inData := map[string]bool{}
	var extra, lacking []string
	for _, n := range data.hazards.Nodes {
		inData[n] = true
		if !inventory[n] {
			extra = append(extra, n)
		}
	}
	for _, n := range cluster.WithKubelet(v.Facts.Config.Kubernetes.Nodes) {
		if !inData[n.NodeName()] {
			lacking = append(lacking, n.NodeName())
		}
	}
	if len(extra)+len(lacking) > 0 {
		return data.report([]any{len(extra), view.FirstFew(extra), len(lacking), view.FirstFew(lacking)}, verbatim(slices.Concat(extra, lacking))...)
	}
	return nil
}

// hazardPodsMissingFromData finds running pods that are missing from the data. After a restore they would keep
// running, invisible to the API, and hold on to their ports and volumes.
func hazardPodsMissingFromData(v view.Cluster, data restoreData) []occurrence {
	var pods []string
	for _, p := range selection.PodsMissingFrom(v, data.hazards) {
		pods = append(pods, fmt.Sprintf("%s: %s/%s", p.Host, p.Namespace, p.Name))
	}
	if len(pods) > 0 {
		return data.report([]any{len(pods), view.FirstFew(pods)}, verbatim(pods[:min(len(pods), cluster.MaxHazardNames)])...)
	}
	return nil
}
