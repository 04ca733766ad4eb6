package discover

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// mainClusters returns the groups that may hold the Kubernetes objects: those that the API server uses,
// and not a second etcd for events. Only settings decide, because the main cluster may be the one
// that has lost its data.
func (d *discovery) mainClusters(groups [][]*member) [][]*member {
	if slices.ContainsFunc(d.members, func(m *member) bool { return m.run.Distribution != "" }) {
		return groups // a separate API server may be a leftover
	}
	for _, isMain := range []func(*member) bool{d.servesAPIServer, func(m *member) bool { return !m.isNamedForEvents() }} {
		var kept, others [][]*member
		for _, g := range groups {
			if slices.ContainsFunc(g, isMain) {
				kept = append(kept, g)
			} else {
				others = append(others, g)
			}
		}
		if len(kept) == 0 {
			continue
		}
		for _, g := range others {
			d.warn("ignoring %s: it is not the main etcd of Kubernetes; to select it, run `salvor setup init --data-dir`", describe(g))
		}
		groups = kept
	}
	return groups
}

// servesAPIServer reports whether --etcd-servers names the member, possibly by a loopback address.
func (d *discovery) servesAPIServer(m *member) bool {
	servers := d.kube.Peers.EtcdServers
	return cluster.SharesURL(servers, m.clientURLs) || slices.ContainsFunc(servers, func(server string) bool {
		port := server[strings.LastIndex(server, ":")+1:]
		return isLocalURL(server) && slices.ContainsFunc(m.clientURLs, func(u string) bool { return strings.HasSuffix(u, ":"+port) })
	})
}

// isNamedForEvents recognizes names such as kubespray's etcd-events. A member's own name does not count,
// because it is often the host's.
func (m *member) isNamedForEvents() bool {
	return slices.ContainsFunc([]string{m.dataDir, m.run.Systemd, m.run.StaticPod}, func(path string) bool {
		return strings.Contains(filepath.Base(path), "event")
	})
}
