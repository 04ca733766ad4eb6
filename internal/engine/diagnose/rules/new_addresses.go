package rules

import (
	"net/netip"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// boundAddress is an IP address that a process binds to, and the setting that it comes from.
type boundAddress struct {
	address string
	setting i18n.Text
}

// lostAddresses returns the addresses that etcd or the kubelet would bind after the
// configured moves, and that the host does not have.
func lostAddresses(v view.Cluster, h cluster.HostFacts) []boundAddress {
	var all []boundAddress
	for _, m := range h.Members {
		for _, u := range m.Start.Value.ListenURLs {
			all = append(all, boundAddress{urlHost(u), i18n.Textf("a listen URL of %s", m.Name)})
		}
	}
	for _, ip := range h.Node.AddressUse.Value.NodeIPs {
		all = append(all, boundAddress{ip, i18n.Textf("the kubelet's --node-ip")})
	}
	return slices.DeleteFunc(all, func(b boundAddress) bool { return !lacksAddress(h, v.Facts.Config.Moves.Host(b.address)) })
}

// lacksAddress reports whether a host is known not to have an IP address.
func lacksAddress(h cluster.HostFacts, address string) bool {
	ip, err := netip.ParseAddr(address)
	own := h.Node.Addresses.Value
	return err == nil && !ip.IsLoopback() && !ip.IsUnspecified() && len(own) > 0 && !slices.Contains(own, ip.String())
}

// SuggestedMoves returns the value for --readdress, if a host has lost an address: the moves
// that were given, and the likeliest new address for each lost one.
func SuggestedMoves(v view.Cluster) cluster.Moves {
	out, found := slices.Clone(v.Facts.Config.Moves), false
	suggest := func(from, to string) {
		if to != "" {
			out = slices.DeleteFunc(out, func(m cluster.Move) bool { return m.From == from })
			out, found = append(out, cluster.Move{From: from, To: to}), true
		}
	}
	for _, h := range v.Facts.Hosts {
		for _, b := range lostAddresses(v, h) {
			suggest(b.address, likelyAddress(v, h, b.address))
		}
	}
	for _, m := range v.Members { // only salvor.yaml is out of date
		h, _ := v.Facts.Host(m.Config.Host)
		if own := m.Facts.Start.Value.PeerURLs; len(own) > 0 && len(m.Config.PeerURLs) > 0 {
			from, to := urlHost(m.Config.PeerURLs[0]), urlHost(own[0])
			// A server takes its address from its settings or its default route, so the host may still have the old one.
			serverMoved := m.Config.Embedded() && !m.Facts.Live.OK && v.Facts.Config.Moves.Host(to) != from && slices.Contains(h.Node.Addresses.Value, from)
			if (lacksAddress(h, from) || serverMoved) && slices.Contains(h.Node.Addresses.Value, to) && !view.IsLoopback(to) {
				suggest(from, to)
			}
		}
	}
	if !found {
		return nil
	}
	return out
}

// likelyAddress returns the address of a host that has most likely replaced a lost one: the
// one in salvor.yaml, or else the one that shares the longest prefix with the lost one.
func likelyAddress(v view.Cluster, h cluster.HostFacts, lost string) string {
	old, _ := netip.ParseAddr(lost)
	best, bestScore := "", -1
	for _, address := range h.Node.Addresses.Value {
		ip, err := netip.ParseAddr(address)
		if err != nil || !ip.IsGlobalUnicast() || ip.Is4() != old.Is4() || address == urlHost(v.Facts.Config.Kubernetes.LoadBalancer) {
			continue
		}
		score := old.BitLen() // reduced to the length of the common prefix
		for !netip.PrefixFrom(old, score).Contains(ip) {
			score--
		}
		score += configuredWeight(v, h.Name, address)
		if score > bestScore {
			best, bestScore = address, score
		}
	}
	return best
}

// configuredWeight ranks an address by how salvor.yaml names it for a host. Each rank
// outweighs any prefix.
func configuredWeight(v view.Cluster, host, address string) int {
	for _, m := range v.Facts.Config.Members {
		if m.Host == host && slices.ContainsFunc(m.PeerURLs, func(u string) bool { return urlHost(u) == address }) {
			return 2000
		}
	}
	h, _ := v.Facts.Config.Host(host)
	if ssh, err := cluster.ParseSSHAddress(h.Address); err == nil && ssh.Host == address {
		return 1000
	}
	return 0
}
