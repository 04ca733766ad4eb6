package k3s

import (
	"cmp"
	"net"
	"slices"
	"strings"
)

// Address returns the IP address on which the server's member listens at its next start: the first
// node-ip, or else the address of flannel-iface or of the interface with the default route. It returns
// "" if there is none.
func (s Settings) Address() string {
	for _, value := range s.list("node-ip") {
		if ip := net.ParseIP(value); ip != nil {
			return ip.String()
		}
	}
	if name := s.Value("flannel-iface"); name != "" {
		return cmp.Or(interfaceAddress(name, true), interfaceAddress(name, false))
	}
	// This is the choice of ChooseHostInterface in k8s.io/apimachinery/pkg/util/net.
	for line := range strings.Lines(s.content("/proc/net/route") + "\n" + s.content("/proc/net/ipv6_route")) {
		if address := interfaceAddress(defaultRoute(line)); address != "" {
			return address
		}
	}
	return ""
}

// defaultRoute returns the interface in a line of a routing table, if it is a default route.
func defaultRoute(line string) (name string, ipv4 bool) {
	switch f := strings.Fields(line); {
	case len(f) == 11 && f[1] == "00000000":
		return f[0], true
	case len(f) == 10 && strings.Trim(f[0]+f[1], "0") == "" && f[9] != "lo":
		return f[9], false
	}
	return "", false
}

// interfaceAddress returns an interface's first global address of one family, or "".
func interfaceAddress(name string, ipv4 bool) string {
	device, err := net.InterfaceByName(name)
	if err != nil {
		return ""
	}
	addresses, _ := device.Addrs() // there are none after an error
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && (n.IP.To4() != nil) == ipv4 {
			return n.IP.String()
		}
	}
	return ""
}

// PeerURL returns the peer URL of the member at an address. k3s's etcd ports are fixed.
func PeerURL(address string) string { return "https://" + net.JoinHostPort(address, "2380") }

// ClientURL returns the client URL of the member at an address.
func ClientURL(address string) string { return "https://" + net.JoinHostPort(address, "2379") }

// API returns the URL at which the server with the given address serves the API, and other nodes join.
func (s Settings) API(address string) string {
	if bind := s.Value("bind-address"); !slices.Contains([]string{"", "0.0.0.0", "::"}, bind) {
		address = bind
	}
	return "https://" + net.JoinHostPort(address, cmp.Or(s.Value("https-listen-port"), "6443"))
}
