package local

import (
	"net"
	"slices"
	"testing"
)

// TestQuietAddresses checks that an address on lo or a dummy device counts as quiet only if the host
// does not answer ARP requests for it on its subnet.
func TestQuietAddresses(t *testing.T) {
	at := func(cidr string) *net.IPNet {
		ip, n, err := net.ParseCIDR(cidr)
		if err != nil {
			t.Fatal(err)
		}
		return &net.IPNet{IP: ip, Mask: n.Mask}
	}
	lo := func(cidr string) device {
		return device{name: "lo", noARP: true, addresses: []*net.IPNet{at("127.0.0.1/8"), at(cidr)}}
	}
	eth := device{name: "eth0", addresses: []*net.IPNet{at("10.0.0.1/24")}}
	strict := eth
	strict.arpIgnore = true
	for _, c := range []struct {
		name    string
		devices []device
		quiet   []string
	}{
		{"in another subnet, for BGP", []device{lo("10.9.9.9/32"), eth}, []string{"10.9.9.9"}},
		{"in this subnet, answered", []device{lo("10.0.0.100/32"), eth}, nil},
		{"in this subnet, with arp_ignore", []device{lo("10.0.0.100/32"), strict}, []string{"10.0.0.100"}},
		{"on a physical device", []device{{name: "eth0", addresses: []*net.IPNet{at("10.0.0.1/24"), at("10.0.0.100/32")}}}, nil},
		{"an IPVS service address", []device{eth, {name: "kube-ipvs0", noARP: true, addresses: []*net.IPNet{at("10.96.0.1/32")}}}, []string{"10.96.0.1"}},
	} {
		all, quiet := ownAddresses(c.devices)
		if !slices.Equal(quiet, c.quiet) || slices.Contains(all, "127.0.0.1") || !slices.Contains(all, "10.0.0.1") {
			t.Errorf("%s: got addresses %v, quiet %v; want quiet %v", c.name, all, quiet, c.quiet)
		}
	}
}

// TestDevices checks that the host's interfaces can be listed, and that loopback is a no-ARP device.
func TestDevices(t *testing.T) {
	list, err := devices()
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range list {
		if d.name == "lo" && (!d.noARP || len(d.addresses) == 0) {
			t.Errorf("lo = %+v, want a no-ARP device with addresses", d)
		}
	}
	if len(list) == 0 {
		t.Error("got no devices")
	}
}
