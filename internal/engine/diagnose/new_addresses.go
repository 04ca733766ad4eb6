package diagnose

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// boundAddress is an IP address that a process binds to, and the setting that it comes from.
type boundAddress struct {
	address string
	where   i18n.Text
}

// lostAddresses returns the addresses that etcd or the kubelet would bind after the
// configured moves, and that the host does not have.
func (v view) lostAddresses(h cluster.HostFacts) []boundAddress {
	var all []boundAddress
	for _, m := range h.Members {
		for _, u := range m.Start.Value.ListenURLs {
			all = append(all, boundAddress{urlHost(u), i18n.Textf("a listen URL of %s", m.Name)})
		}
	}
	for _, ip := range h.Node.AddressUse.Value.NodeIPs {
		all = append(all, boundAddress{ip, i18n.Textf("the kubelet's --node-ip")})
	}
	return slices.DeleteFunc(all, func(b boundAddress) bool { return !lacks(h, v.facts.Config.Moves.Host(b.address)) })
}

// lacks reports whether a host is known not to have an IP address.
func lacks(h cluster.HostFacts, address string) bool {
	ip, err := netip.ParseAddr(address)
	own := h.Node.Addresses.Value
	return err == nil && !ip.IsLoopback() && !ip.IsUnspecified() && len(own) > 0 && !slices.Contains(own, ip.String())
}

// suggestedMoves returns the value for --readdress, if a host has lost an address: the moves
// that were given, and the likeliest new address for each lost one.
func (v view) suggestedMoves() cluster.Moves {
	out, found := slices.Clone(v.facts.Config.Moves), false
	suggest := func(from, to string) {
		if to != "" {
			out = slices.DeleteFunc(out, func(m cluster.Move) bool { return m.From == from })
			out, found = append(out, cluster.Move{From: from, To: to}), true
		}
	}
	for _, h := range v.facts.Hosts {
		for _, b := range v.lostAddresses(h) {
			suggest(b.address, v.likelyAddress(h, b.address))
		}
	}
	for _, m := range v.members { // only salvor.yaml is out of date
		h, _ := v.facts.Host(m.cfg.Host)
		if own := m.facts.Start.Value.PeerURLs; len(own) > 0 && len(m.cfg.PeerURLs) > 0 {
			from, to := urlHost(m.cfg.PeerURLs[0]), urlHost(own[0])
			if lacks(h, from) && slices.Contains(h.Node.Addresses.Value, to) && !loopback(to) {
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
func (v view) likelyAddress(h cluster.HostFacts, lost string) string {
	old, _ := netip.ParseAddr(lost)
	best, bestScore := "", -1
	for _, address := range h.Node.Addresses.Value {
		ip, err := netip.ParseAddr(address)
		if err != nil || !ip.IsGlobalUnicast() || ip.Is4() != old.Is4() || address == urlHost(v.facts.Config.Kubernetes.LoadBalancer) {
			continue
		}
		score := old.BitLen()
		for !netip.PrefixFrom(old, score).Contains(ip) {
			score--
		}
		if score += v.configuredWeight(h.Name, address); score > bestScore {
			best, bestScore = address, score
		}
	}
	return best
}

// configuredWeight ranks an address by how salvor.yaml names it for a host. Each rank
// outweighs any prefix.
func (v view) configuredWeight(host, address string) int {
	for _, m := range v.facts.Config.Members {
		if m.Host == host && slices.ContainsFunc(m.PeerURLs, func(u string) bool { return urlHost(u) == address }) {
			return 2000
		}
	}
	h, _ := v.facts.Config.Host(host)
	if ssh, err := cluster.ParseSSHAddress(h.Address); err == nil && ssh.Host == address {
		return 1000
	}
	return 0
}

// unreachableIPs returns the SSH addresses of unreachable hosts, if they are IP addresses.
func (v view) unreachableIPs() (out []string) {
	for _, h := range v.facts.Config.Hosts {
		facts, _ := v.facts.Host(h.Name)
		if ssh, err := cluster.ParseSSHAddress(h.Address); err == nil && isIP(ssh.Host) && !facts.Reached.OK && !h.Gone {
			out = append(out, v.facts.Config.Moves.Reverse().Host(ssh.Host))
		}
	}
	return out
}

// allowReaddress advises how to repair changed addresses.
func (v view) allowReaddress(d Diagnosis, allow func(a string, args ...any)) {
	if d.Scenario == Readdressed {
		allow(ActReaddress)
	}
	if away := v.unreachableIPs(); len(away) > 0 {
		allow(ActReaddress+"-unreached", strings.Join(away, "=NEW,")+"=NEW")
	}
}

// nextWithMoves adds --readdress to the next command, or makes the repair of lost addresses
// the next command, unless another decision comes first.
func (v view) nextWithMoves(d Diagnosis, next string) string {
	moves := d.Moves
	if len(moves) == 0 {
		moves = v.facts.Config.Moves
	}
	verb, _, _ := strings.Cut(strings.TrimPrefix(next, "salvor "), " ")
	switch {
	case len(moves) == 0:
		return next
	case slices.Contains([]string{"recover", "restore", "plan"}, verb):
		return next + " --readdress " + moves.String()
	case len(d.Moves) == 0, verb == "resume", d.Scenario == Rewound, d.Scenario == CertsExpired:
		return next
	}
	return "salvor recover --readdress " + moves.String()
}
