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

// Bare is a machine before anything is put back, and how the files stand to it.
type Bare struct {
	Hostname string `json:"hostname"`
	// Expected are the addresses that salvor.yaml gives its etcd and API server,
	// without those that lead to the machine itself; Has are those of them that
	// it has.
	Expected []string `json:"expected,omitempty"`
	Has      []string `json:"has,omitempty"`
	Running  []string `json:"running,omitempty"` // members whose etcd runs
	Kubelet  string   `json:"kubelet,omitempty"` // as systemd says; see node.KubeletUnit
	Files    []State  `json:"files"`
}

// Look compares files with this machine, which is the configuration's host of that name.
func Look(ctx context.Context, cfg cluster.Config, host string, files []Entry) (Bare, error) {
	var b Bare
	var err error
	if b.Hostname, err = os.Hostname(); err != nil {
		return b, i18n.Errorf("ask for this machine's name: %w", err)
	}
	if b.Expected, b.Has, err = addresses(cfg, host); err != nil {
		return b, err
	}
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		// A unit that is not known yet is the rule here: only the process counts.
		found, err := node.Process(m)
		if err != nil {
			return b, err
		}
		if found.Running {
			b.Running = append(b.Running, m.Name)
		}
	}
	if n, ok := cfg.Node(host); ok {
		if b.Kubelet, err = node.KubeletUnit(ctx, n); err != nil {
			return b, err
		}
	}
	b.Files, err = Compare(files)
	return b, err
}

// addresses gives the IP addresses that a host's members and API server have in
// the configuration, and which of them this machine has.
func addresses(cfg cluster.Config, name string) (expected, has []string, err error) {
	var urls []string
	for _, m := range cfg.Members {
		if m.Host == name {
			urls = slices.Concat(urls, m.PeerURLs, m.ClientURLs)
		}
	}
	if n, ok := cfg.Node(name); ok {
		urls = append(urls, n.API)
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil, nil, i18n.Errorf("ask for this machine's addresses: %w", err)
	}
	for _, raw := range urls {
		e, err := endpoint.Parse(raw)
		ip := net.ParseIP(e.Host)
		if err != nil || ip == nil || ip.IsLoopback() || ip.IsUnspecified() || slices.Contains(expected, ip.String()) {
			continue
		}
		expected = append(expected, ip.String())
		if slices.ContainsFunc(own, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) }) {
			has = append(has, ip.String())
		}
	}
	return expected, has, nil
}
