package discover

import (
	"net"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Reconnect reports whether a file describes the cluster that was found, before or after the moves.
// It returns the file's configuration with the connection settings that discovery has just used.
func Reconnect(file cluster.Config, moves cluster.Moves, found cluster.Config) (_ cluster.Config, same bool) {
	members := file.Members
	if moved, err := file.Moved(moves); err == nil {
		members = slices.Concat(members, moved.Members)
	}
	file.Hosts = slices.Clone(file.Hosts)
	for _, m := range members {
		i := slices.IndexFunc(found.Members, func(o cluster.Member) bool { return isSameMember(m, o) })
		if i < 0 {
			continue
		}
		same = true
		used, _ := found.Host(found.Members[i].Host)
		for j := range file.Hosts {
			if h := &file.Hosts[j]; h.Name == m.Host && !used.Assumed {
				h.Via, h.Address, h.Jump, h.Identities, h.KnownHosts, h.Sudo = used.Via, used.Address, used.Jump, used.Identities, used.KnownHosts, used.Sudo
			}
		}
	}
	return file, same
}

// isSameMember compares names and peer URLs. URLs on a loopback address are unique only within one host.
func isSameMember(a, b cluster.Member) bool {
	return a.Name == b.Name && cluster.SharesURL(a.PeerURLs, b.PeerURLs) && (a.Host == b.Host || !isLoopback(peerHost(a.PeerURLs)))
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
