package rpc

import "github.com/salvor-project/salvor/internal/base/cluster"

// newRequest returns the common parameters for a call to a host. A host outside the control plane is
// told only about itself and the control plane, or the traffic would be quadratic in the number of nodes.
func newRequest(cfg cluster.Config, host string) request {
	keep := map[string]bool{}
	for _, m := range cfg.Members {
		keep[m.Host] = true
	}
	for _, n := range cfg.APIServers() {
		keep[n.Host] = true
	}
	q := request{Config: cfg, Host: host}
	if keep[host] {
		return q
	}
	keep[host] = true
	q.Config.Hosts, q.Config.Kubernetes.Nodes = nil, nil
	for _, h := range cfg.Hosts {
		if keep[h.Name] {
			q.Config.Hosts = append(q.Config.Hosts, h)
		}
	}
	for _, n := range cfg.Kubernetes.Nodes {
		if keep[n.Host] {
			q.Config.Kubernetes.Nodes = append(q.Config.Kubernetes.Nodes, n)
		}
	}
	return q
}
