package rules

import (
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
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
			transient:  true,
			title:      "Revision of the data is lower than clients have seen",
			finding:    "{subject}: the data ends at revision {end}, and clients have seen {seen}. After a plain restore, their watches would silently miss {gap} {revision|revisions}, and their caches would stay stale.",
			repair:     "`salvor recover` bumps the revision by one billion and compacts at that revision, which ends every watch and makes every client list again. In a manual restore, use `--mark-compacted` and a `--bump-revision` larger than the gap.",
			wrong:      "Restoring without these flags; using them when only one member is restored into a running cluster.",
			references: []string{"kubernetes/kubernetes#107457", "kubernetes/kubernetes#118501", "etcd-io/etcd#16028"},
		},
		{
			code: HazardCaches, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardCaches, params: []string{"count", "names"},
			transient:  true,
			title:      "API servers would serve from a stale cache",
			finding:    "{subject}: {count} API {server is|servers are} running or cannot be checked ({names}). An API server that is not stopped before the restore keeps serving from its cache, whatever the revision.",
			repair:     "Stop all API servers before the restore and start them afterward. `salvor recover` does this on the hosts that it can reach. Isolate the others from etcd and from the load balancer.",
			wrong:      "Relying on the revision bump alone.",
			references: []string{"kubernetes/kubernetes#118501"},
		},
		{
			code: HazardKubelets, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardKubelets, params: []string{"count", "names", "strange", "strangeNames"},
			transient:  true,
			title:      "Kubelets would keep their stale state",
			finding:    "{subject}: {count} {kubelet is|kubelets are} running{ ({names})}{, and {strange} {node|nodes} in the data {is|are} not in salvor.yaml ({strangeNames})}. Until they are restarted, they run pods that the data does not have, and are not allowed to read the Secrets of pods that it does have (\"no relationship found between node …\").",
			repair:     "Restart them in batches once the API works. `salvor recover` does this on the nodes in salvor.yaml. Restart the others by hand.",
			wrong:      "Rebooting nodes one by one.",
			references: []string{"gardener/gardener#3246", "rancher/rancher#43288"},
		},
		{
			code: HazardDataPlane, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardDataPlane, params: []string{"components"},
			transient:  true,
			title:      "Network components to check after the restore",
			finding:    "{subject}: after the restore, these components keep their stale view of the API until they list again: {components}.",
			repair:     "`salvor recover` ends their watches, so most of them list again by themselves. Test DNS and Services on each node, and restart what is still out of date, in this order.",
			wrong:      "Rebooting nodes one by one.",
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
		if chain.ServiceRuns(k.facts.Kubelet.Value) && k.facts.Kubelet.OK {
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
