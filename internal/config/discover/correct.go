package discover

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Correct returns a copy of cfg in which the assumed settings of a host are replaced by those that
// were discovered on it. It returns false if none of the host's configured members was found. Host
// and member names are kept, because other parts of the configuration refer to them.
func Correct(cfg cluster.Config, host string, f Found) (cluster.Config, bool) {
	hosts, members, nodes := slices.Clone(cfg.Hosts), slices.Clone(cfg.Members), append([]cluster.Node{}, cfg.Kubernetes.Nodes...)
	known := false
	for i, m := range members {
		for _, x := range f.Config.Members {
			if m.Host == host && cluster.SharesURL(m.PeerURLs, x.PeerURLs) {
				x.Name, x.Host = m.Name, m.Host
				members[i], known = x, true
			}
		}
	}
	if !known {
		return cfg, false
	}
	for i, h := range hosts {
		if h.Name != host {
			continue
		}
		hosts[i].Assumed, hosts[i].Client = false, cluster.TLS{}
		if c := f.Config.Client; c != cfg.Client {
			hosts[i].Client = c
		}
	}
	for i, n := range nodes {
		if n.Host != host || len(f.Config.Kubernetes.Nodes) == 0 {
			continue
		}
		discovered := f.Config.Kubernetes.Nodes[0]
		discovered.Name = discovered.NodeName()
		if discovered.Name == host { // a node's name defaults to that of its host
			discovered.Name = ""
		}
		discovered.Host = host
		nodes[i] = discovered
	}
	for _, p := range f.Config.Snapshots {
		cfg.Snapshots = withSnapshots(cfg.Snapshots, host, p.Path)
	}
	cfg.Hosts, cfg.Members, cfg.Kubernetes.Nodes = hosts, members, nodes
	return cfg, true
}
