package discover

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Referral is a host that another host's files refer to.
type Referral struct {
	RemoteMember
	// From is the host with those files, under the name that it reported.
	From cluster.Host
	// Lead is set if no member list names the host, so it may not belong to the cluster.
	Lead bool
}

// Address returns the host name or IP address in the member's peer URL.
func (r RemoteMember) Address() string { return peerHost(r.PeerURLs) }

// Unsurveyed returns the hosts that the results refer to but that have not been surveyed yet. Leads
// are returned only if there is nothing else, and no result has a reliable member list.
func Unsurveyed(list []Surveyed) (out []Referral) {
	asked, listed := map[string]bool{"": true}, false
	for _, s := range list {
		asked[hostOf(s.Host.Address)], asked[s.Peer], listed = true, true, listed || s.Found.Listed
		for _, m := range s.Found.Config.Members {
			asked[peerHost(m.PeerURLs)] = true
		}
	}
	add := func(s Surveyed, members []RemoteMember, lead bool) {
		for _, m := range members {
			if !asked[m.Address()] {
				asked[m.Address()], s.Host.Name = true, s.Found.Config.Hosts[0].Name
				out = append(out, Referral{RemoteMember: m, From: s.Host, Lead: lead})
			}
		}
	}
	for _, s := range list {
		add(s, s.Found.Strangers, false)
	}
	if len(out) == 0 && !listed {
		for _, s := range list {
			add(s, s.Found.Leads, true)
		}
	}
	return out
}

// HasMemberAt reports whether a member's peer URL has the given host.
func (f *Found) HasMemberAt(address string) bool {
	return slices.ContainsFunc(f.Config.Members, func(m cluster.Member) bool { return peerHost(m.PeerURLs) == address })
}

// IsPeerOf reports whether the host has a further member of the cluster with the given peer URLs.
func (f *Found) IsPeerOf(peerURLs []string) bool {
	return len(f.Config.Members) > 0 && !cluster.SharesURL(f.Config.PeerURLs(), peerURLs) &&
		slices.ContainsFunc(f.Strangers, func(r RemoteMember) bool { return cluster.SharesURL(r.PeerURLs, peerURLs) })
}

// mayLackMembers reports whether the members are known only from kubeadm's manifests.
func (f *Found) mayLackMembers() bool {
	return !f.Listed && slices.ContainsFunc(f.Config.Members, func(m cluster.Member) bool { return m.Run.StaticPod != "" })
}

// LikelyLacksMembers reports whether the members are known only from kubeadm's manifests, and look
// like part of a cluster: an even number, or a single one behind a load balancer.
func (f *Found) LikelyLacksMembers() bool {
	n := len(f.Config.Members)
	aloneBehindBalancer := n == 1 && f.Config.Kubernetes.LoadBalancer != ""
	return f.mayLackMembers() && (n%2 == 0 || aloneBehindBalancer)
}

// listsOthers reports whether the member's db lists other members. A list of one proves nothing:
// kubeadm's first member starts such a cluster when its data dir is deleted.
func (m *member) listsOthers() bool { return m.disk.DB.OK && len(m.disk.DB.Value.Members) > 1 }

// leads returns the other hosts that etcd's flags and logs, and the API server's flags, mention.
func (d *discovery) leads() (out []RemoteMember) {
	urls := slices.Concat(d.kube.etcdServers, d.loggedPeerURLs())
	for _, m := range d.members {
		for _, e := range m.settings.InitialCluster() {
			urls = append(urls, e.PeerURLs...)
		}
	}
	slices.Sort(urls)
	for _, u := range slices.DeleteFunc(slices.Compact(urls), isLocalURL) {
		out = append(out, RemoteMember{PeerURLs: []string{u}, Host: d.nameInHostsFile(peerHost([]string{u}))})
	}
	return out
}

// maxLogBytes is how much of a log is searched. The kubelet rotates logs at 10 MiB by default.
const maxLogBytes = 16 << 20

// loggedPeerURLs returns the peers in the logs of etcd's static pod. etcd logs them in fields such as
// "remote-peer-urls" (server/etcdserver/api/rafthttp/transport.go).
func (d *discovery) loggedPeerURLs() (urls []string) {
	field := regexp.MustCompile(`-peer-urls":\["(https?://[^"]+)"`)
	files, _ := filepath.Glob(filepath.Join(d.options.Root, "/var/log/pods/kube-system_etcd-*/etcd/*.log*"))
	for _, path := range files {
		f, err := os.Open(path)
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(io.LimitReader(f, maxLogBytes)) // part of a log is useful too
		_ = f.Close()
		for _, m := range field.FindAllSubmatch(text, -1) {
			if u := string(m[1]); !net.ParseIP(peerHost([]string{u})).IsUnspecified() { // as in --listen-peer-urls
				urls = append(urls, u)
			}
		}
	}
	return urls
}
