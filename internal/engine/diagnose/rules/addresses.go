package rules

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for IP addresses.
const (
	AddressOnTwoHosts Code = "address-on-two-hosts"
	AddressNotHere    Code = "address-not-on-this-host"
	AddressOutdated   Code = "address-outdated-in-files"
)

// addressRules detects IP addresses that are duplicated, lost or outdated.
func addressRules() []rule {
	return []rule{
		{
			code: AddressOnTwoHosts, severity: Critical, needs: []Need{NeedAddresses, NeedNeighbours},
			find: findDuplicateAddresses, params: []string{"hosts"},
			rate: rateDuplicateAddress, transient: true,
			title:      "Same IP address on two hosts",
			finding:    "The address {subject} is on {hosts} at the same time, so clients alternate between them.",
			repair:     "Find out why both hosts claim it (VRRP blocked, kube-vip without a leader), and remove the address from one of them.",
			wrong:      "Restarting API servers or etcd: they are healthy, and only the network path to them keeps changing.",
			references: []string{"kube-vip/kube-vip#665"},
		},
		{
			code: AddressNotHere, severity: Critical, needs: []Need{NeedAddresses},
			find: findLostAddress, params: []string{"address", "where"},
			title:      "Host has lost its IP address",
			finding:    "{subject} does not have the address {address}, which is set in {where}. Processes that listen on it cannot start.",
			repair:     "If the address has changed permanently, run `salvor recover --readdress OLD=NEW`. If it was lost by accident, add it again: `ip addr add ADDRESS/32 dev DEVICE`.",
			wrong:      "`kubeadm reset` or `kubeadm init`: that creates a new cluster with new CAs. Peer URLs are stored in the data, not only in flags.",
			messages:   []string{"bind: cannot assign requested address"},
			references: []string{"kubernetes/kubeadm#338", "kubernetes/kubernetes#88648"},
		},
		{
			code: AddressOutdated, severity: Critical, needs: []Need{NeedAddresses},
			find: findOutdatedAddresses, params: []string{"files"},
			title:      "Files have a host's old address or name",
			finding:    "{subject} has files that lack the new address or name: {files}.",
			repair:     "`salvor recover`, with the same `--readdress`, updates the files and certificates and restarts what uses them.",
			wrong:      "Editing only the manifests: certificates, kubeconfigs and etcd's member list have the address too.",
			references: []string{"kubernetes/kubeadm#338"},
		},
	}
}

// findDuplicateAddresses finds API server and member addresses that two hosts have, such as a virtual
// IP with two owners. An unreachable host counts if its MAC address answers for the address.
func findDuplicateAddresses(v view.Cluster) []occurrence {
	var addresses []string
	isEndpoint := endpointAddresses(v)
	consider := func(a string) {
		if isEndpoint[a] && !slices.Contains(addresses, a) {
			addresses = append(addresses, a)
		}
	}
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK {
			continue
		}
		for _, a := range h.Node.Addresses.Value {
			consider(a)
		}
	}
	for _, h := range v.Facts.Hosts {
		for _, n := range h.Node.Neighbours.Value {
			consider(n.Address)
		}
	}
	var out []occurrence
	for _, a := range addresses {
		names, evidence := addressHolders(v, a), []i18n.Text{}
		if len(names) > 0 {
			evidence = append(evidence, i18n.Textf("%s is assigned to %v", a, names))
		}
		for _, c := range addressClaims(v, a, names) {
			if !slices.Contains(names, c.name) {
				names = append(slices.Clip(names), c.name)
			}
			evidence = append(evidence, c.evidence)
		}
		if len(names) > 1 {
			out = append(out, occurrenceOf(a, []any{fmt.Sprint(names)}, evidence...))
		}
	}
	return out
}

// rateDuplicateAddress is certain if two hosts report the address themselves. A neighbor table entry
// may instead show an address that has just moved.
func rateDuplicateAddress(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	if len(addressHolders(v, s.subject)) > 1 {
		return Certain, nil
	}
	against := []i18n.Text{i18n.Textf("an address that moved to another host in the last few seconds looks the same for up to a minute")}
	for _, c := range addressClaims(v, s.subject, addressHolders(v, s.subject)) {
		if c.byMAC {
			return Possible, append(against, i18n.Textf("MAC address %s belongs to an unknown host", c.name))
		}
	}
	return Likely, against
}

// findLostAddress finds hosts that no longer have the address that their member or API server is
// configured to listen on.
func findLostAddress(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if !h.Node.Addresses.OK || len(h.Node.Addresses.Value) == 0 {
			continue
		}
		s := occurrence{subject: h.Name}
		noteIfLost := func(address string, where i18n.Text) {
			address = v.Facts.Config.Moves.Host(address)
			if lacksAddress(h, address) && len(s.args) == 0 {
				s.args = []any{address, where}
				s.evidence = []i18n.Text{i18n.Textf("%s is set to %s, but this host has %v", where, address, h.Node.Addresses.Value)}
			}
		}
		for _, m := range v.Members {
			if m.Config.Host == h.Name && m.State != cluster.StateServing && m.State != cluster.StateNoQuorum {
				for _, u := range m.Config.PeerURLs {
					noteIfLost(urlHost(u), i18n.Textf("peerURLs of %s", m.Config.Name))
				}
			}
		}
		for _, a := range h.Node.APIServers {
			if a.Direct && a.Layer == cluster.LayerNone {
				noteIfLost(urlHost(a.URL), i18n.Verbatim(a.NamedIn))
			}
		}
		for _, b := range lostAddresses(v, h) {
			noteIfLost(b.address, b.setting)
		}
		if len(s.args) > 0 {
			out = append(out, s)
		}
	}
	return out
}

// findOutdatedAddresses finds hosts whose files lack a new address, or the node name that they must keep.
func findOutdatedAddresses(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		use := h.Node.AddressUse.Value
		if files := slices.Concat(use.Outdated, use.Unsignable); len(files) > 0 && h.Node.Addresses.OK {
			out = append(out, occurrenceOf(h.Name, []any{view.FirstFew(files)}, verbatim(files)...))
		}
	}
	return out
}

// endpointAddresses returns the addresses that clients use to reach an API server or a member.
func endpointAddresses(v view.Cluster) map[string]bool {
	out := map[string]bool{}
	for _, a := range v.Facts.Outside {
		out[urlHost(a.URL)] = true
	}
	for _, h := range v.Facts.Hosts {
		for _, a := range h.Node.APIServers {
			out[urlHost(a.URL)] = true
		}
	}
	for _, m := range v.Members {
		for _, u := range slices.Concat(m.Config.PeerURLs, m.Config.ClientURLs) {
			out[urlHost(u)] = true
		}
	}
	return out
}
