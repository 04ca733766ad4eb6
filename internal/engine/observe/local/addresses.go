package local

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

type device struct {
	name string
	// noARP is set for devices that neither send nor answer ARP requests: loopback, and those with
	// IFF_NOARP (netdevice(7)), such as kube-ipvs0.
	noARP     bool
	addresses []*net.IPNet
	// arpIgnore is set if the device answers ARP requests only for its own addresses (arp_ignore in
	// the kernel's Documentation/networking/ip-sysctl.rst).
	arpIgnore bool
}

// ownAddresses returns a host's addresses, and the quiet ones among them, for which it answers no ARP
// requests. A quiet address is on a no-ARP device, and no other device answers for it. With BGP, IPVS
// or direct routing, many hosts share such an address.
func ownAddresses(devices []device) (all, quiet []string) {
	all = []string{}
	for _, d := range devices {
		for _, ip := range d.addresses {
			a := ip.IP.String()
			if ip.IP.IsLoopback() || slices.Contains(all, a) {
				continue
			}
			all = append(all, a)
			if d.noARP && !slices.ContainsFunc(devices, func(o device) bool { return o.answersFor(ip.IP) }) {
				quiet = append(quiet, a)
			}
		}
	}
	return all, quiet
}

// answersFor reports whether d would answer an ARP request for ip, even if ip is assigned to another
// device. That requires ip to be in one of d's subnets.
func (d device) answersFor(ip net.IP) bool {
	return !d.noARP && !d.arpIgnore && slices.ContainsFunc(d.addresses, func(n *net.IPNet) bool { return n.Contains(ip) })
}

func devices() ([]device, error) {
	list, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	ignoresAll := readKernelSetting("/proc/sys/net/ipv4/conf/all/arp_ignore") > 0
	const iffNoARP = 0x80
	var out []device
	for _, i := range list {
		d := device{name: i.Name, noARP: i.Flags&net.FlagLoopback != 0 || readKernelSetting(filepath.Join("/sys/class/net", i.Name, "flags"))&iffNoARP != 0,
			arpIgnore: ignoresAll || readKernelSetting(filepath.Join("/proc/sys/net/ipv4/conf", i.Name, "arp_ignore")) > 0}
		addresses, err := i.Addrs()
		if err != nil {
			continue // the interface was removed in the meantime
		}
		for _, a := range addresses {
			if ip, ok := a.(*net.IPNet); ok {
				d.addresses = append(d.addresses, ip)
			}
		}
		out = append(out, d)
	}
	return out, nil
}

// readKernelSetting reads a number from /proc or /sys. It returns 0 if the file is unreadable.
func readKernelSetting(path string) uint64 {
	b, _ := os.ReadFile(path)
	n, _ := strconv.ParseUint(strings.TrimSpace(string(b)), 0, 64)
	return n
}

// addresses returns the host's addresses, and the quiet ones among them. See ownAddresses.
func (h localHost) addresses() (cluster.Known[[]string], []string) {
	list, err := devices()
	if err != nil {
		return cluster.Unknown[[]string]("%v", err), nil
	}
	all, quiet := ownAddresses(list)
	return cluster.Is(all), quiet
}
