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
			transient:  true,
			title:      "Data lists API servers that no longer exist",
			finding:    "{subject}: {count} API server {address|addresses} in the data {belongs|belong} to no host: {names}. Connections to the Service \"kubernetes\" hang when they are sent there.",
			repair:     "After the restore, delete their keys /registry/masterleases/ADDRESS.",
			wrong:      "Deleting the Service \"kubernetes\".",
			references: []string{"kubernetes/kubernetes#86812", "kopeio/etcd-manager#248"},
		},
		{
			code: HazardHolders, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Leases }), params: []string{"count", "names"},
			transient: true,
			title:     "Leases in the data belong to holders that are gone",
			finding:   "{subject}: {count} {lease belongs|leases belong} to {a host that is|hosts that are} gone, or {has|have} a renewal time in the future: {names}. Controllers wait until {count:it expires|they expire}, and API servers that no longer exist stay listed for an hour.",
			repair:    "Check the clocks first. Then wait, or delete the leases that cause a delay.",
			wrong:     "Restarting controllers repeatedly: they still have to wait for the lease.",
		},
		{
			code: HazardNodes, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNodes, params: []string{"extra", "extraNames", "missing", "missingNames"},
			transient:  true,
			title:      "Nodes in the data differ from the current nodes",
			finding:    "{subject}: the nodes differ.{ {extra} {node|nodes} in the data {is|are} not in salvor.yaml ({extraNames}).}{ {missing} {node|nodes} in salvor.yaml {is|are} not in the data ({missingNames}).}",
			repair:     "Delete the nodes that no longer exist. Restart the kubelets of the new nodes so that they register.",
			wrong:      "Waiting for new nodes to appear by themselves.",
			references: []string{"k0sproject/k0sctl#971"},
		},
		{
			code: HazardPods, severity: Warning, needs: []Need{NeedHazards, NeedPods},
			hazard: hazardPodsMissingFromData, params: []string{"count", "names"},
			transient:  true,
			title:      "Running pods are not in the data",
			finding:    "{subject}: {count} {pod is|pods are} running on the hosts but {is|are} not in the data: {names}. After a restore kubectl does not show {count:it, and it keeps|them, and they keep} ports, devices and volumes.",
			repair:     "Record them. After the restore, restart the kubelets before the controllers start: a kubelet stops pods that are not in the API.",
			wrong:      "Letting controllers start them a second time.",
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
