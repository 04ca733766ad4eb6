package hostfiles

import (
	"context"
	"net"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Facts describe a host before any file is restored, and how its files compare with the backup.
type Facts struct {
	Hostname string `json:"hostname"`
	// Expected are the IP addresses of the host's etcd and API server in salvor.yaml, except
	// loopback and wildcard addresses. Has lists those that are assigned to the host.
	Expected []string `json:"expected,omitempty"`
	Has      []string `json:"has,omitempty"`
	Running  []string `json:"running,omitempty"` // the members whose etcd is running
	Kubelet  string   `json:"kubelet,omitempty"` // the state of the kubelet's systemd unit; see node.KubeletUnit
	Files    []State  `json:"files"`
}

// Observe compares files with those on this host, whose name in the configuration is host.
func Observe(ctx context.Context, cfg cluster.Config, host string, files []Entry) (Facts, error) {
	var facts Facts
	var err error
	if facts.Hostname, err = os.Hostname(); err != nil {
		return facts, i18n.Errorf("get hostname: %w", err)
	}
	if facts.Expected, facts.Has, err = addresses(cfg, host); err != nil {
		return facts, err
	}
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		// Check only the process: on a reinstalled host, the unit usually does not exist yet.
		found, err := node.Process(m)
		if err != nil {
			return facts, err
		}
		if found.Running {
			facts.Running = append(facts.Running, m.Name)
		}
	}
	if n, ok := cfg.Node(host); ok {
		if facts.Kubelet, err = node.KubeletUnit(ctx, n); err != nil {
			return facts, err
		}
	}
	facts.Files, err = Compare(files)
	return facts, err
}

// addresses returns the configured IP addresses of a host's members and API server, and which of
// them are assigned to this host.
func addresses(cfg cluster.Config, name string) (expected, assigned []string, err error) {
	var urls []string
	for _, m := range cfg.Members {
		if m.Host == name {
			urls = slices.Concat(urls, m.PeerURLs, m.ClientURLs)
		}
	}
	if n, ok := cfg.Node(name); ok {
		urls = append(urls, n.API)
	}
	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		return nil, nil, i18n.Errorf("list network addresses: %w", err)
	}
	for _, raw := range urls {
		e, err := endpoint.Parse(raw)
		ip := net.ParseIP(e.Host)
		if err != nil || ip == nil || ip.IsLoopback() || ip.IsUnspecified() || slices.Contains(expected, ip.String()) {
			continue
		}
		expected = append(expected, ip.String())
		if slices.ContainsFunc(interfaces, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) }) {
			assigned = append(assigned, ip.String())
		}
	}
	return expected, assigned, nil
}
