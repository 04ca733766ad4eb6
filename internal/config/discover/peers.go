package discover

import (
	"slices"
	"strings"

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

// configuredName returns the member's name for a configuration, which for an embedded member is that
// of its node.
func (r RemoteMember) configuredName(cfg cluster.Config) string {
	for _, m := range cfg.Members {
		if m.Name = r.Name[:max(0, strings.LastIndex(r.Name, "-"))]; m.IsNamed(r.Name) {
			return m.Name
		}
	}
	return r.Name
}

// isIn reports whether cfg has the member. An embedded member follows its host's address, so the
// member list may still have the old one.
func (r RemoteMember) isIn(cfg cluster.Config) bool {
	return slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool {
		return cluster.SharesURL(m.PeerURLs, r.PeerURLs) || m.Embedded() && m.IsNamed(r.Name)
	})
}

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
			if !asked[m.Address()] && !slices.ContainsFunc(list, func(o Surveyed) bool { return m.isIn(o.Found.Config) }) {
				m.Name = m.configuredName(s.Found.Config)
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

// IsPeerOf reports whether a lead's host has a further member of the cluster that was surveyed so far.
// Either its own files refer to a known member, or a known host is configured to join it.
func (s Surveyed) IsPeerOf(known []Surveyed) bool {
	f, peerURLs := s.Found, PeerURLs(known)
	if len(f.Config.Members) == 0 || cluster.SharesURL(f.Config.PeerURLs(), peerURLs) {
		return false
	}
	isKnown := func(r RemoteMember) bool { return cluster.SharesURL(r.PeerURLs, peerURLs) }
	joinsIt := func(o Surveyed) bool {
		// If only agents are known, the lead is from their list of servers.
		return o.Found.Joins != "" && (o.Found.Joins == s.Peer || o.Found.Joins == f.Joins || len(peerURLs) == 0)
	}
	// The settings of an embedded member have no member list.
	if f.Config.Embedded() && (slices.ContainsFunc(f.Leads, isKnown) || slices.ContainsFunc(known, joinsIt)) {
		return true
	}
	return slices.ContainsFunc(f.Strangers, isKnown)
}

// PeerURLs returns the peer URLs of all members that were found.
func PeerURLs(list []Surveyed) (urls []string) {
	for _, s := range list {
		urls = append(urls, s.Found.Config.PeerURLs()...)
	}
	return urls
}

// mayLackMembers reports whether the members are known only from settings that need not list all.
func (f *Found) mayLackMembers() bool {
	if f.Sole && len(f.Members) == 1 {
		return false
	}
	if f.Config.Embedded() {
		singleServer := len(f.Members) == 1 && f.Members[0].Data == cluster.DirData && len(f.Leads) == 0
		return !f.Listed && !singleServer
	}
	return !f.Listed && slices.ContainsFunc(f.Config.Members, func(m cluster.Member) bool { return m.Run.StaticPod != "" })
}

// LikelyLacksMembers reports whether the members are known only from their settings, and look like part
// of a cluster: an even number, or a single one that has a load balancer or refers to other servers.
func (f *Found) LikelyLacksMembers() bool {
	n := len(f.Config.Members)
	expectsOthers := f.Config.Kubernetes.LoadBalancer != "" || f.Config.Embedded() && len(f.Leads) > 0
	return f.mayLackMembers() && (n%2 == 0 || n == 1 && expectsOthers)
}

// listsOthers reports whether the member's db lists other members. A list of one proves nothing:
// kubeadm's first member starts such a cluster when its data dir is deleted.
func (m *member) listsOthers() bool { return m.disk.DB.OK && len(m.disk.DB.Value.Members) > 1 }
