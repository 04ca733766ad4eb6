package discover

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// chooseCluster keeps only the members of one cluster. Of several clusters, it takes the one that
// --data-dir selects, or else the main etcd of Kubernetes, or else the only one that is running or has data.
func (d *discovery) chooseCluster() error {
	groups := d.groupByCluster()
	if len(groups) == 0 {
		return nil
	}
	if len(groups) > 1 && len(d.options.DataDirs) > 0 {
		groups = slices.DeleteFunc(groups, func(g []*member) bool { return !slices.ContainsFunc(g, d.hasGivenDataDir) })
	} else {
		groups = d.mainClusters(groups)
	}
	if len(groups) > 1 {
		live := slices.DeleteFunc(slices.Clone(groups), func(g []*member) bool {
			return !slices.ContainsFunc(g, (*member).isRunningOrHasData)
		})
		if len(live) > 0 {
			for _, g := range groups {
				if !slices.ContainsFunc(g, (*member).isRunningOrHasData) {
					d.warn("ignoring %s: it is not running, has no data, and is not a peer of a member that is running or has data", describe(g))
				}
			}
			groups = live
		}
	}
	if len(groups) != 1 {
		var each []string
		for _, g := range groups {
			each = append(each, "  "+describe(g))
		}
		return i18n.Errorf("the members on this host belong to %d {cluster|clusters}, but a configuration describes only one; select it with `salvor setup init --data-dir`:\n%s",
			len(groups), strings.Join(each, "\n"))
	}
	d.members = groups[0]
	d.chooseNode()
	return nil
}

func (d *discovery) hasGivenDataDir(m *member) bool {
	return slices.ContainsFunc(d.options.DataDirs, func(dir string) bool { return sameDir(filepath.Join(m.root, m.dataDir), dir) })
}

func describe(group []*member) string {
	var parts []string
	for _, m := range group {
		parts = append(parts, fmt.Sprintf("%s (%s, %s)", m.name, m.source, m.dataDir))
	}
	return strings.Join(parts, ", ")
}

// groupByCluster groups the members by cluster. Two members belong together if they have the same cluster
// ID, or one lists the other as a peer.
func (d *discovery) groupByCluster() [][]*member {
	d.dropDuplicates()
	var groups [][]*member
	for _, m := range d.members {
		merged := []*member{m}
		groups = slices.DeleteFunc(groups, func(g []*member) bool {
			if !slices.ContainsFunc(g, func(o *member) bool { return inSameCluster(m, o) || inSameCluster(o, m) }) {
				return false
			}
			merged = append(slices.Clone(g), merged...)
			return true
		})
		groups = append(groups, merged)
	}
	return groups
}

// dropDuplicates drops a unit that has no process and no data, if a live member has its peer URL. That
// happens when a package's unit is installed next to an etcd that was started by hand.
func (d *discovery) dropDuplicates() {
	var kept []*member
	for _, m := range d.members {
		i := slices.IndexFunc(d.members, func(o *member) bool {
			return o != m && o.isRunningOrHasData() && cluster.SharesURL(o.peerURLs, m.peerURLs)
		})
		if i >= 0 && !m.isRunningOrHasData() {
			d.warn("ignoring %s: it is not running, has no data, and %s has the same peer URL", describe([]*member{m}), d.members[i].name)
			continue
		}
		kept = append(kept, m)
	}
	d.members = kept
}

// inSameCluster reports whether two members have the same cluster ID, or a lists b as a peer.
func inSameCluster(a, b *member) bool {
	if a.disk.ClusterID.OK && b.disk.ClusterID.OK && a.disk.ClusterID.Value == b.disk.ClusterID.Value {
		return true
	}
	return slices.ContainsFunc(a.peers(), func(p cluster.MemberEntry) bool { return cluster.SharesURL(p.PeerURLs, b.peerURLs) })
}

// peers returns the member list from a member's db, or else from its --initial-cluster.
func (m *member) peers() []cluster.MemberEntry {
	if !m.disk.DB.OK || len(m.disk.DB.Value.Members) == 0 {
		return m.settings.InitialCluster()
	}
	return m.disk.DB.Value.Members
}

// findRemoteMembers records the cluster's members that were not found on this host. If such a
// member has a local address, it asks the operator for its data dir.
func (d *discovery) findRemoteMembers() {
	reported := map[string]bool{}
	for _, m := range d.members {
		for _, p := range m.peers() {
			key := strings.Join(p.PeerURLs, ",")
			if reported[key] || slices.ContainsFunc(d.members, func(o *member) bool { return cluster.SharesURL(p.PeerURLs, o.peerURLs) || o.isNamed(p.Name) }) {
				continue
			}
			reported[key] = true
			if slices.ContainsFunc(p.PeerURLs, isLocalURL) {
				d.ask("member %s of this cluster (%s) has an address of this host, but no process or unit shows where its data dir is: specify it with --data-dir, or add it to the file", p.Name, key)
			} else {
				d.remoteMembers = append(d.remoteMembers, RemoteMember{Name: p.Name, PeerURLs: p.PeerURLs, Host: d.nameInHostsFile(peerHost(p.PeerURLs))})
				if !d.options.Survey {
					d.warn("member %s of this cluster (%s) is on another host: specify all hosts with --host, or Salvor will not see it", p.Name, key)
				}
			}
		}
		d.warnIfMoved(m)
	}
	d.addAPIServerEndpoints(reported)
}

// nameInHostsFile returns the first name of an address in /etc/hosts (hosts(5)), without its domain.
func (d *discovery) nameInHostsFile(address string) string {
	b, _ := os.ReadFile(filepath.Join(d.options.Root, "/etc/hosts")) // the file is optional
	for line := range strings.Lines(string(b)) {
		line, _, _ = strings.Cut(line, "#")
		if f := strings.Fields(line); len(f) > 1 && f[0] == address {
			name, _, _ := strings.Cut(f[1], ".")
			return name
		}
	}
	return ""
}

// addAPIServerEndpoints adds the etcd endpoints of this host's API server. On a host without a member, they are
// the only trace of the members.
func (d *discovery) addAPIServerEndpoints(reported map[string]bool) {
	if len(d.members) > 0 {
		return
	}
	for _, raw := range d.kube.Peers.EtcdServers {
		u, err := url.Parse(raw)
		if err != nil || isLocalURL(raw) || reported[raw] {
			continue
		}
		reported[raw] = true
		u.Host = net.JoinHostPort(u.Hostname(), "2380")
		d.remoteMembers = append(d.remoteMembers, RemoteMember{PeerURLs: []string{u.String()}})
	}
}

// warnIfMoved warns if a member's db has different peer URLs than its flags.
func (d *discovery) warnIfMoved(m *member) {
	if !m.disk.DB.OK || !m.disk.MemberID.OK || m.onlyDataDir {
		return
	}
	for _, e := range m.disk.DB.Value.Members {
		if e.ID == m.disk.MemberID.Value && !cluster.SharesURL(e.PeerURLs, m.peerURLs) {
			d.warn("%s: its flags have the peer URL %s, but the member list has %s", m.name, strings.Join(m.peerURLs, ","), strings.Join(e.PeerURLs, ","))
		}
	}
}

func isLocalURL(raw string) bool {
	u, err := url.Parse(raw)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	if ip == nil {
		return u.Hostname() == "localhost"
	}
	if ip.IsLoopback() {
		return true
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(addresses, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}
