package rules

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// maxNeighborAge is the maximum age, in seconds, of a neighbor table (ARP) entry that still shows
// who has an address. Salvor's own probes refresh the entries.
const maxNeighborAge = 5.0

// addressClaim is a MAC address that answers for an IP address and belongs to no reachable host.
type addressClaim struct {
	name     string // the unreachable host with that MAC address, or else the MAC address
	byMAC    bool   // name is a MAC address
	evidence i18n.Text
}

// addressClaims returns the MAC addresses that have just answered for an IP address. Reachable hosts
// are left out, because they report their own addresses. A neighbor table counts only if it shows
// real MAC addresses, and not those of a router that does proxy ARP.
func addressClaims(v view.Cluster, address string, holders []string) []addressClaim {
	var out []addressClaim
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK || !h.Node.Addresses.OK || slices.Contains(holders, h.Name) {
			continue
		}
		for _, n := range h.Node.Neighbours.Value {
			if n.Address != address || !n.Confirmed || n.Seconds > maxNeighborAge || !seesRealMACs(v, h, n.Device) || macMayBeKnown(v, n.Hardware, holders) {
				continue
			}
			away, known := unreachableHostWithMAC(v, n.Hardware)
			out = append(out, addressClaim{cmp.Or(away, n.Hardware), !known && n.Hardware != "", i18n.Textf("%s reaches %s at MAC address %s (%s), confirmed %.1f s earlier", h.Name, address, n.Hardware, n.Device, n.Seconds)})
		}
	}
	return out
}

// macMayBeKnown reports whether a MAC address belongs to a reachable host, or may belong to a holder
// whose MAC addresses could not be read.
func macMayBeKnown(v view.Cluster, hardware string, holders []string) bool {
	return slices.ContainsFunc(v.Facts.Hosts, func(h cluster.HostFacts) bool {
		macs := h.Node.Hardware
		mayHoldAddress := len(holders) == 0 || slices.Contains(holders, h.Name)
		return h.Reached.OK && (slices.Contains(macs.Value, hardware) || !macs.OK && mayHoldAddress)
	})
}

// seesRealMACs reports whether a host sees another host's own MAC address on a device, which rules
// out proxy ARP there.
func seesRealMACs(v view.Cluster, h cluster.HostFacts, device string) bool {
	return slices.ContainsFunc(h.Node.Neighbours.Value, func(n cluster.Neighbour) bool {
		return n.Device == device && slices.ContainsFunc(v.Facts.Hosts, func(o cluster.HostFacts) bool {
			return o.Name != h.Name && o.Reached.OK && slices.Contains(o.Node.Addresses.Value, n.Address) && slices.Contains(o.Node.Hardware.Value, n.Hardware)
		})
	})
}

// unreachableHostWithMAC returns the unreachable host whose configured address other hosts resolve to
// the given MAC address.
func unreachableHostWithMAC(v view.Cluster, hardware string) (string, bool) {
	for _, h := range v.Facts.Hosts {
		if h.Reached.OK {
			continue
		}
		own := addressesFor(v, h.Name)
		for _, o := range v.Facts.Hosts {
			for _, n := range o.Node.Neighbours.Value {
				if n.Hardware == hardware && slices.Contains(own, n.Address) {
					return h.Name, true
				}
			}
		}
	}
	return "", false
}

// addressesFor returns a host's addresses from the configuration.
func addressesFor(v view.Cluster, host string) []string {
	var out []string
	if h, ok := v.Facts.Config.Host(host); ok {
		if a, err := cluster.ParseSSHAddress(h.Address); err == nil {
			out = append(out, a.Host)
		}
	}
	for _, m := range v.Facts.Config.Members {
		if m.Host == host {
			for _, u := range slices.Concat(m.PeerURLs, m.ClientURLs) {
				out = append(out, urlHost(u))
			}
		}
	}
	if n, ok := v.Facts.Config.Node(host); ok {
		out = append(out, urlHost(n.API))
	}
	return slices.DeleteFunc(out, func(a string) bool { return a == "" || view.IsLoopback(a) })
}

// addressHolders returns the reachable hosts that have an address and answer for it.
func addressHolders(v view.Cluster, address string) []string {
	var out []string
	for _, h := range v.Facts.Hosts {
		if h.Reached.OK && slices.Contains(h.Node.Addresses.Value, address) && !slices.Contains(h.Node.NoARPAddresses, address) {
			out = append(out, h.Name)
		}
	}
	return out
}
