package diagnose

import (
	"fmt"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of who would go on with what it remembers.
const (
	HazardRevision Code = "hazard-revision-goes-back"
	HazardCaches   Code = "hazard-api-servers-remember"
	HazardKubelets Code = "hazard-kubelets-remember"
	HazardPlane    Code = "hazard-data-plane-stale"
)

// hazardCacheRules are who would go on with what it remembers of before.
func hazardCacheRules() []rule {
	return []rule{
		{
			code: HazardRevision, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardRevision, gives: []string{"end", "seen", "gap"},
			passing: true,
			title:   text{"Revision of the data is lower than clients have seen", "数据的 revision 低于客户端见过的值"},
			finding: text{
				"{subject}: the data ends at revision {end}, and clients have seen {seen}. Restored as it is, their watches miss {gap} revisions silently, and they go on with what they remember.",
				"{subject}：数据止于 revision {end}，而客户端见过 {seen}。如果原样恢复，它们的 watch 会悄悄漏掉 {gap} 个 revision，并继续使用旧的缓存。",
			},
			repair: text{
				"`salvor recover` raises the revision by one billion and compacts there: every watch ends, and every client lists again. By hand: `--bump-revision` above the gap, with `--mark-compacted`.",
				"`salvor recover` 会把 revision 抬高十亿并在该处 compact：所有 watch 都会断开，客户端重新 LIST。手工操作：`--bump-revision` 大于差值，并加上 `--mark-compacted`。",
			},
			wrong: text{
				"Restoring without these flags; using them where only one member is restored into a running cluster.",
				"恢复时不加这些参数；只把一个成员恢复到运行中的集群时却加上它们。",
			},
			references: []string{"kubernetes/kubernetes#107457", "kubernetes/kubernetes#118501", "etcd-io/etcd#16028"},
		},
		{
			code: HazardCaches, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardCaches, gives: []string{"count", "names"},
			passing: true,
			title:   text{"API servers would answer from their old cache", "API server 会继续用旧缓存应答"},
			finding: text{
				"{subject}: {count} API servers run, or cannot be checked ({names}). One that is not stopped before the restore keeps answering from its cache, whatever the revision.",
				"{subject}：{count} 个 API server 在运行，或无法确认（{names}）。恢复之前没有停掉的，无论 revision 如何，都会继续用缓存应答。",
			},
			repair: text{
				"Stop all of them before, start them after: `salvor recover` does so on the machines that it reaches. Cut the others off from etcd and from the load balancer.",
				"恢复之前全部停止，之后再启动：`salvor recover` 会在能访问的机器上这样做。其余的要与 etcd 和负载均衡隔离。",
			},
			wrong: text{
				"Relying on the raised revision alone.",
				"只靠抬高 revision。",
			},
			references: []string{"kubernetes/kubernetes#118501"},
		},
		{
			code: HazardKubelets, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardKubelets, gives: []string{"count", "names", "strange", "strangeNames"},
			passing: true,
			title:   text{"Kubelets would go on with their old state", "kubelet 会继续使用旧的状态"},
			finding: text{
				"{subject}: {count} kubelets run now{ ({names})}{, and {strange} nodes in the data are not in salvor.yaml ({strangeNames})}. Until they are restarted they run pods that the data does not have, and may not read the Secrets of pods that it does have (\"no relationship found between node …\").",
				"{subject}：现有 {count} 个 kubelet 在运行{（{names}）}{，数据中另有 {strange} 个节点不在 salvor.yaml 中（{strangeNames}）}。重启之前，它们会继续运行数据中没有的 Pod，而数据中有的 Pod，它们又无权读取其 Secret（no relationship found between node …）。",
			},
			repair: text{
				"Restart them in waves once the API works: `salvor recover` does so on the nodes of salvor.yaml. Restart the others by hand.",
				"API 恢复正常后分批重启：`salvor recover` 会在 salvor.yaml 中的节点上这样做。其余节点请手工重启。",
			},
			wrong: text{
				"Rebooting nodes one by one.",
				"逐台重启节点。",
			},
			references: []string{"gardener/gardener#3246", "rancher/rancher#43288"},
		},
		{
			code: HazardPlane, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardPlane, gives: []string{"components"},
			passing: true,
			title:   text{"Network components to check after the restore", "恢复后需要依次检查网络组件"},
			finding: text{
				"{subject}: after the restore these still work with their old view of the API until they list again: {components}.",
				"{subject}：恢复后，在重新 LIST 之前，以下组件仍按旧的 API 数据工作：{components}。",
			},
			repair: text{
				"`salvor recover` ends their watches, so most of them list again by themselves. Test DNS and Services on each node, and restart what is still out of date, in this order.",
				"`salvor recover` 会使它们的 watch 断开，大多会自动重新 LIST。在每个节点上测试 DNS 和 Service，按此顺序重启仍然过时的组件。",
			},
			wrong: text{
				"Rebooting nodes one by one.",
				"逐台重启节点。",
			},
			references: []string{"kubernetes/kubernetes#107457"},
		},
	}
}

// hazardRevision tells that the data ends below what somebody has seen: who
// watches from there would hear nothing, and call what it remembers true.
func hazardRevision(v view, in []hazardous) []sighting {
	seen := v.seen()
	var out []sighting
	for _, h := range in {
		if end := max(h.db.Value.Revision, h.revision); seen.OK && h.db.OK && end < seen.Value {
			out = append(out, sighting{h.subject, []any{end, seen.Value, seen.Value - end},
				[]string{fmt.Sprintf("the data ends at revision %d; %d has been seen", end, seen.Value)}})
		}
	}
	return out
}

// hazardCaches tells API servers that run, or of which nobody can say that they
// do not: they would go on to answer out of their memory of what was before.
func hazardCaches(v view, in []hazardous) []sighting {
	var list, evidence []string
	for _, n := range v.facts.Config.Kubernetes.Nodes {
		if h, ok := v.facts.Host(n.Host); n.API != "" && (!ok || !h.Reached.OK) && !v.given(n.Host) {
			list = append(list, n.Host)
			evidence = append(evidence, fmt.Sprintf("%s cannot be reached: whether its API server (%s) runs is not known", n.Host, n.API))
		}
	}
	for _, k := range v.kubes() {
		why := ""
		for _, a := range k.node.APIServers {
			if a.Direct && (a.Layer == cluster.LayerHTTP || a.Layer == cluster.LayerTLS) {
				why = a.URL + " answers"
			}
		}
		if p, runs := k.facts.Running.Value["kube-apiserver"]; k.facts.Running.OK && runs {
			why = fmt.Sprintf("kube-apiserver runs (PID %d)", p.PID)
		}
		if why != "" {
			list = append(list, k.host)
			evidence = append(evidence, k.host+": "+why)
		}
	}
	return each(in, list, evidence)
}

// hazardKubelets tells the kubelets that would go on with what they were told
// before: those that run, and those of nodes that salvor.yaml does not name,
// which Salvor cannot restart.
func hazardKubelets(v view, in []hazardous) []sighting {
	ours := map[string]bool{}
	var list, evidence []string
	for _, k := range v.kubes() {
		ours[v.nodeOf(k.host)] = true
		if up(k.facts.Kubelet.Value) && k.facts.Kubelet.OK {
			list = append(list, k.host)
			evidence = append(evidence, k.host+": the kubelet runs")
		}
	}
	for _, n := range v.facts.Config.Kubernetes.Nodes {
		ours[n.NodeName()] = true
	}
	var out []sighting
	for _, h := range in {
		var strange []string
		for _, n := range h.hazards.Nodes {
			if !ours[n] {
				strange = append(strange, n)
			}
		}
		sort.Strings(strange)
		all := append([]string{}, evidence...)
		for _, n := range strange {
			all = append(all, fmt.Sprintf("node %s is in the data and not in salvor.yaml: nobody restarts its kubelet", n))
		}
		if len(list)+len(strange) > 0 {
			out = append(out, sighting{h.subject, []any{len(list), some(list), len(strange), some(strange)}, all[:min(len(all), cluster.MaxHazardNames)]})
		}
	}
	return out
}

// hazardPlane tells what on the nodes has to be looked after, in its order.
func hazardPlane(_ view, in []hazardous) []sighting {
	var out []sighting
	for _, h := range in {
		if list := h.hazards.DataPlane; len(list) > 0 {
			out = append(out, sighting{h.subject, []any{strings.Join(list, ", ")}, list})
		}
	}
	return out
}

// given tells that the operator gave a host up for ever.
func (v view) given(host string) bool {
	h, ok := v.facts.Config.Host(host)
	return ok && h.Gone
}

// nodeOf is what a host is called as a node.
func (v view) nodeOf(host string) string {
	for _, n := range v.facts.Config.Kubernetes.Nodes {
		if n.Host == host {
			return n.NodeName()
		}
	}
	return host
}
