package rules

import (
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for components that would keep stale caches after a restore.
const (
	HazardRevision  Code = "hazard-revision-goes-back"
	HazardCaches    Code = "hazard-api-servers-remember"
	HazardKubelets  Code = "hazard-kubelets-remember"
	HazardDataPlane Code = "hazard-data-plane-stale"
)

// hazardCacheRules detects components that would keep stale caches after a restore.
func hazardCacheRules() []rule {
	return []rule{
		{
			code: HazardRevision, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardRevision, params: []string{"end", "seen", "gap"},
			transient: true,
			title:     text{"Revision of the data is lower than clients have seen", "数据的 revision 低于客户端见过的值"},
			finding: text{
				"{subject}: the data ends at revision {end}, and clients have seen {seen}. After a plain restore, their watches would silently miss {gap} revisions, and their caches would stay stale.",
				"{subject}：数据止于 revision {end}，而客户端见过 {seen}。如果原样恢复，它们的 watch 会悄悄漏掉 {gap} 个 revision，并继续使用旧的缓存。",
			},
			repair: text{
				"`salvor recover` bumps the revision by one billion and compacts at that revision, which ends every watch and makes every client list again. In a manual restore, use `--mark-compacted` and a `--bump-revision` larger than the gap.",
				"`salvor recover` 会把 revision 抬高十亿并在该处 compact：所有 watch 都会断开，客户端重新 LIST。手工操作：`--bump-revision` 大于差值，并加上 `--mark-compacted`。",
			},
			wrong: text{
				"Restoring without these flags; using them when only one member is restored into a running cluster.",
				"恢复时不加这些参数；只把一个成员恢复到运行中的集群时却加上它们。",
			},
			references: []string{"kubernetes/kubernetes#107457", "kubernetes/kubernetes#118501", "etcd-io/etcd#16028"},
		},
		{
			code: HazardCaches, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardCaches, params: []string{"count", "names"},
			transient: true,
			title:     text{"API servers would serve from a stale cache", "API server 会继续用旧缓存应答"},
			finding: text{
				"{subject}: {count} API servers are running or cannot be checked ({names}). An API server that is not stopped before the restore keeps serving from its cache, whatever the revision.",
				"{subject}：{count} 个 API server 在运行，或无法确认（{names}）。恢复之前没有停掉的，无论 revision 如何，都会继续用缓存应答。",
			},
			repair: text{
				"Stop all API servers before the restore and start them afterward. `salvor recover` does this on the hosts that it can reach. Isolate the others from etcd and from the load balancer.",
				"恢复之前全部停止，之后再启动：`salvor recover` 会在能访问的主机上这样做。其余的要与 etcd 和负载均衡隔离。",
			},
			wrong: text{
				"Relying on the revision bump alone.",
				"只靠抬高 revision。",
			},
			references: []string{"kubernetes/kubernetes#118501"},
		},
		{
			code: HazardKubelets, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardKubelets, params: []string{"count", "names", "strange", "strangeNames"},
			transient: true,
			title:     text{"Kubelets would keep their stale state", "kubelet 会继续使用旧的状态"},
			finding: text{
				"{subject}: {count} kubelets are running{ ({names})}{, and {strange} nodes in the data are not in salvor.yaml ({strangeNames})}. Until they are restarted, they run pods that the data does not have, and are not allowed to read the Secrets of pods that it does have (\"no relationship found between node …\").",
				"{subject}：现有 {count} 个 kubelet 在运行{（{names}）}{，数据中另有 {strange} 个节点不在 salvor.yaml 中（{strangeNames}）}。重启之前，它们会继续运行数据中没有的 Pod，而数据中有的 Pod，它们又无权读取其 Secret（no relationship found between node …）。",
			},
			repair: text{
				"Restart them in batches once the API works. `salvor recover` does this on the nodes in salvor.yaml. Restart the others by hand.",
				"API 恢复正常后分批重启：`salvor recover` 会在 salvor.yaml 中的节点上这样做。其余节点请手工重启。",
			},
			wrong: text{
				"Rebooting nodes one by one.",
				"逐台重启节点。",
			},
			references: []string{"gardener/gardener#3246", "rancher/rancher#43288"},
		},
		{
			code: HazardDataPlane, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardDataPlane, params: []string{"components"},
			transient: true,
			title:     text{"Network components to check after the restore", "恢复后需要依次检查网络组件"},
			finding: text{
				"{subject}: after the restore, these components keep their stale view of the API until they list again: {components}.",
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

// hazardRevision finds data that ends below a revision that has been seen. Clients that watch from
// the higher revision would receive no events and keep their stale caches.
func hazardRevision(v view.Cluster, data restoreData) []occurrence {
	seen := history.ConfirmedRevision(v)
	if end := max(data.db.Value.Revision, data.revision); seen.OK && data.db.OK && end < seen.Value {
		return data.report([]any{end, seen.Value, seen.Value - end},
			i18n.Textf("the data ends at revision %d, but revision %d has been seen", end, seen.Value))
	}
	return nil
}

// hazardCaches finds API servers that are running or cannot be checked. After a restore they would
// keep serving from their caches.
func hazardCaches(v view.Cluster, data restoreData) []occurrence {
	var hosts []string
	var evidence []i18n.Text
	for _, n := range v.Facts.Config.Kubernetes.Nodes {
		configured, _ := v.Facts.Config.Host(n.Host)
		if observed, _ := v.Facts.Host(n.Host); n.API != "" && !observed.Reached.OK && !configured.Gone {
			hosts = append(hosts, n.Host)
			evidence = append(evidence, i18n.Textf("%s is unreachable, so it is unknown whether its API server (%s) is running", n.Host, n.API))
		}
	}
	for _, k := range kubeHosts(v) {
		var why i18n.Text
		for _, a := range k.node.APIServers {
			if a.Direct && (a.Layer == cluster.LayerHTTP || a.Layer == cluster.LayerTLS) {
				why = i18n.Textf("%s responds", a.URL)
			}
		}
		if p, runs := k.facts.Running.Value["kube-apiserver"]; k.facts.Running.OK && runs {
			why = i18n.Textf("kube-apiserver is running (PID %d)", p.PID)
		}
		if !why.IsZero() {
			hosts = append(hosts, k.host)
			evidence = append(evidence, view.Prefixed(k.host, why))
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return data.report([]any{len(hosts), view.FirstFew(hosts)}, evidence...)
}

// hazardKubelets finds the kubelets that would keep their stale state: those that are running, and
// those on nodes that are not in salvor.yaml, which Salvor cannot restart.
func hazardKubelets(v view.Cluster, data restoreData) []occurrence {
	configured := map[string]bool{}
	var running []string
	var evidence []i18n.Text
	for _, k := range kubeHosts(v) {
		configured[nodeName(v, k.host)] = true
		if serviceUp(k.facts.Kubelet.Value) && k.facts.Kubelet.OK {
			running = append(running, k.host)
			evidence = append(evidence, i18n.Textf("%s: the kubelet is running", k.host))
		}
	}
	for _, n := range v.Facts.Config.Kubernetes.Nodes {
		configured[n.NodeName()] = true
	}
	unconfigured := slices.DeleteFunc(slices.Clone(data.hazards.Nodes), func(node string) bool { return configured[node] })
	sort.Strings(unconfigured)
	for _, n := range unconfigured {
		evidence = append(evidence, i18n.Textf("node %s is in the data but not in salvor.yaml, so Salvor cannot restart its kubelet", n))
	}
	if len(running)+len(unconfigured) > 0 {
		return data.report([]any{len(running), view.FirstFew(running), len(unconfigured), view.FirstFew(unconfigured)}, evidence[:min(len(evidence), cluster.MaxHazardNames)]...)
	}
	return nil
}

// hazardDataPlane lists the network components to check after a restore, in order.
func hazardDataPlane(_ view.Cluster, data restoreData) []occurrence {
	if list := data.hazards.DataPlane; len(list) > 0 {
		return data.report([]any{strings.Join(list, ", ")}, verbatim(list)...)
	}
	return nil
}
