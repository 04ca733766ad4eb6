package cluster

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// EndpointHost returns the host name or IP address of the API's load balancer, or "" if there is none.
func (c Config) EndpointHost() string { return urlHost(c.Kubernetes.LoadBalancer) }

// OwnAddress returns the address of a host's etcd member, or else of its API server. It returns "" if the
// host has neither, or if they have only loopback addresses.
func (c Config) OwnAddress(host string) string {
	var urls []string
	for _, m := range c.Members {
		if m.Host == host {
			urls = append(urls, m.PeerURLs...)
		}
	}
	n, _ := c.Node(host)
	for _, u := range append(urls, n.API) {
		address := urlHost(u)
		if ip, _ := netip.ParseAddr(address); address != "" && address != "localhost" && !ip.IsLoopback() {
			return address
		}
	}
	return ""
}

// IsOwnAddress reports whether address is a host's OwnAddress or one of its names.
func (c Config) IsOwnAddress(host, address string) bool {
	return address == c.OwnAddress(host) || c.HasName(host, address)
}

// HasName reports whether a name is that of a host or of its node. One of the two may lack the domain.
func (c Config) HasName(host, name string) bool {
	n, _ := c.Node(host)
	name = strings.ToLower(name) + "."
	return slices.ContainsFunc([]string{host, n.Name}, func(own string) bool {
		own = strings.ToLower(own) + "."
		return strings.HasPrefix(name, own) || strings.HasPrefix(own, name)
	})
}

// IsReachedAtEndpoint reports whether a host's SSH address is the endpoint that several API servers share,
// which can move to another host. It compares the addresses as written.
func (c Config) IsReachedAtEndpoint(h Host) bool {
	a, err := ParseSSHAddress(h.Address)
	if err != nil || h.Via != ViaSSH || len(c.APIServers()) < 2 || c.OwnAddress(h.Name) == "" {
		return false
	}
	return a.Host == c.EndpointHost() && !c.IsOwnAddress(h.Name, a.Host)
}

func urlHost(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
