package edit

import (
	"net/netip"
	"slices"
)

// PodNetworks returns the address ranges of the pods of a Node that the edit adds.
func (e Edit) PodNetworks() (all []string) {
	if e.Op != Add || e.Object.Resource != "nodes" {
		return nil
	}
	for _, v := range append([]any{Get(e.Body, "spec", "podCIDR")}, List(e.Body, "spec", "podCIDRs")...) {
		if network := Text(v); network != "" {
			all = append(all, network)
		}
	}
	return all
}

// TakesPodNetwork reports whether the edit adds a Node whose pod networks overlap one of networks. An API server
// accepts that, and the field cannot be changed afterwards.
func (e Edit) TakesPodNetwork(networks []string) bool {
	return slices.ContainsFunc(e.PodNetworks(), func(own string) bool {
		a, _ := netip.ParsePrefix(own) // an invalid one overlaps nothing
		return slices.ContainsFunc(networks, func(other string) bool {
			b, _ := netip.ParsePrefix(other)
			return a.Overlaps(b)
		})
	})
}
