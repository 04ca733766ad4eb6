package local

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sort"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// neighbours returns the host's neighbor table (ARP and NDP) entries for the cluster's addresses: those
// of its hosts, members and API servers, and those in kubeconfigs. Host names are not resolved.
func (h localHost) neighbours(k cluster.KubernetesFacts) ([]cluster.Neighbour, error) {
	all, err := neighbourTable()
	if err != nil {
		return nil, err
	}
	wanted := h.addressesOfCluster(k)
	out := slices.DeleteFunc(all, func(n cluster.Neighbour) bool { return !wanted[n.Address] })
	sort.Slice(out, func(i, j int) bool {
		return out[i].Address+out[i].Device < out[j].Address+out[j].Device
	})
	return out, nil
}

// addressesOfCluster returns the set of IP addresses in the configuration and the kubeconfigs, except loopback.
func (h localHost) addressesOfCluster(k cluster.KubernetesFacts) map[string]bool {
	out := map[string]bool{}
	add := func(host string) {
		if a, err := netip.ParseAddr(host); err == nil && !a.IsLoopback() {
			out[a.Unmap().String()] = true
		}
	}
	addURL := func(raw string) {
		if u, err := url.Parse(raw); err == nil {
			add(u.Hostname())
		}
	}
	for _, host := range h.cfg.Hosts {
		if a, err := cluster.ParseSSHAddress(host.Address); err == nil {
			add(a.Host)
		}
	}
	for _, c := range h.cfg.Members {
		for _, u := range slices.Concat(c.PeerURLs, c.ClientURLs) {
			addURL(u)
		}
	}
	for _, n := range h.cfg.Kubernetes.Nodes {
		addURL(n.API)
	}
	addURL(h.cfg.Kubernetes.LoadBalancer)
	for _, c := range k.Configs {
		addURL(c.Server.Value)
	}
	return out
}

func hardwareAddresses() ([]string, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	out := []string{}
	for _, i := range all {
		if a := i.HardwareAddr.String(); a != "" && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	sort.Strings(out)
	return out, nil
}
