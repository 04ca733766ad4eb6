package chain

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// WithUnreached returns a copy of the chains in which a node's pod network has passed only if another node has
// reached one of its pods. It also returns the nodes that lack only that evidence, including the unlisted ones.
//
// Sound nodes often lack it, because they have no pod that is open to everyone. The rules and the verification
// therefore use the chains of [Of], which say whether anything has failed.
func WithUnreached(f cluster.Facts, nodes []Node) (marked []Node, unreached []string) {
	if len(nodes) == 0 || hasOneNode(f) {
		return nodes, nil
	}
	reached, marked := reachedNodes(f), slices.Clone(nodes)
	for i, n := range marked {
		configured, _ := f.Config.Node(n.Host)
		j := slices.IndexFunc(n.Links, func(l Link) bool { return l.Name == cluster.LinkPodNetwork && l.State.Passed() })
		if j < 0 || reached[configured.NodeName()] {
			continue
		}
		marked[i].Links = slices.Clone(n.Links)
		marked[i].Links[j] = Link{Name: cluster.LinkPodNetwork, State: Unknown, Unreached: true, Why: i18n.Textf("no other node has reached one of its pods")}
		if _, broken := n.Broken(); !broken {
			unreached = append(unreached, n.Host)
		}
	}
	for _, name := range readyUnlisted(f) {
		fails := slices.ContainsFunc(nodes, func(n Node) bool { return n.Host == name })
		if !fails && !reached[name] {
			unreached = append(unreached, name)
		}
	}
	return marked, unreached
}

// hasOneNode reports whether the cluster is known to have no second node that a request could come from.
func hasOneNode(f cluster.Facts) bool {
	return slices.ContainsFunc(f.Hosts, func(h cluster.HostFacts) bool {
		nodes, known := NodesSeenBy(h)
		return known && len(nodes) == 1
	})
}

// reachedNodes returns the names of the nodes with a pod that has responded to another node.
func reachedNodes(f cluster.Facts) map[string]bool {
	reached := map[string]bool{}
	for _, h := range f.Hosts {
		w, known := workloadsSeenBy(h)
		if !known {
			continue
		}
		from, _ := f.Config.Node(h.Name)
		for _, r := range requestsToPods(w) {
			if r.Succeeded() && r.Node != from.NodeName() {
				reached[r.Node] = true
			}
		}
	}
	return reached
}

// requestsToPods returns the connections to single pods that a host is known to have tried.
func requestsToPods(w cluster.Workloads) []cluster.NodeRequest {
	if dns, known := w.DNSPods.Get(); known {
		return slices.Concat(w.OtherPods, dns)
	}
	return w.OtherPods
}

// readyUnlisted returns the sorted names of the nodes that any host has seen to be Ready, and that are not among the hosts.
func readyUnlisted(f cluster.Facts) (names []string) {
	for _, h := range f.Hosts {
		names = append(names, readyUnlistedSeenBy(f.Config, h)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func readyUnlistedSeenBy(cfg cluster.Config, h cluster.HostFacts) (names []string) {
	nodes, known := NodesSeenBy(h)
	if !known {
		return nil
	}
	listed := map[string]bool{}
	for _, n := range cfg.Kubernetes.Nodes {
		listed[n.NodeName()], listed[n.Host] = true, true
	}
	for _, n := range nodes {
		if n.Ready && !listed[n.Name] {
			names = append(names, n.Name)
		}
	}
	return names
}
