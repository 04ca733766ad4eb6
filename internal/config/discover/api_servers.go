package discover

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// apiLeadsTimeout limits each attempt to read the API servers during a discovery. A rebuild reads them again.
const apiLeadsTimeout = 2 * time.Second

// ReadAPIServers returns the addresses of the API servers in a source on this host. Their leases expire
// when they lose etcd, but the endpoints of the Service "kubernetes" remain.
func ReadAPIServers(ctx context.Context, cfg cluster.Config, source NodeSource) (addresses []string, err error) {
	const endpoints = kube.Root + "endpointslices/default/kubernetes"
	leases := kube.MasterLeaseKey("")
	err = source.each(ctx, cfg, []string{leases, endpoints}, func(key, value []byte) error {
		if address, ok := strings.CutPrefix(string(key), leases); ok {
			addresses = append(addresses, address)
		} else if string(key) == endpoints {
			listed, _ := typed.EndpointAddresses(value) // the object may be encrypted
			addresses = append(addresses, listed...)
		}
		return nil
	})
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return !net.ParseIP(a).IsGlobalUnicast() }), err
}

// apiLeads returns the API servers in the data of the host's member. Where etcd and the API server are
// static pods side by side, the member list already leads to all of them.
func (d *discovery) apiLeads(ctx context.Context, cfg cluster.Config) (leads []RemoteMember) {
	if !cfg.MayHaveRemoteAPIServers() || d.options.Root != "" {
		return nil
	}
	m, running := cfg.Members[0], d.members[0].process.PID != 0
	if m.Run.StaticPod != "" && d.kube.Node.APIServer.StaticPod != "" {
		return nil
	}
	read := func(live bool) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, apiLeadsTimeout)
		defer cancel()
		return ReadAPIServers(ctx, cfg, NodeSource{DB: m.DB(), Member: m.Name, Live: live})
	}
	addresses, err := read(running)
	if err != nil && running { // its certificates may have expired
		addresses, _ = read(false)
	}
	for _, a := range addresses {
		leads = append(leads, RemoteMember{PeerURLs: []string{"https://" + net.JoinHostPort(a, "6443")}, Host: d.nameInHostsFile(a)})
	}
	return leads
}

// etcdServers returns the --etcd-servers of the host's API server, even if nothing known supervises it.
func (d *discovery) etcdServers() []string {
	servers := d.kube.Peers.EtcdServers
	for _, p := range d.processes {
		if len(servers) == 0 && p.Name() == string(cluster.RoleAPIServer) && p.OnHostNetwork() {
			servers = etcdflags.URLs(cmdline.Flags(p.Command[1:])["etcd-servers"])
		}
	}
	return servers
}

// localAddresses returns the IP addresses of this host.
func localAddresses() (all []string, err error) {
	addresses, err := net.InterfaceAddrs()
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok {
			all = append(all, n.IP.String())
		}
	}
	return all, err
}

// HasAddress reports whether the host has an address, or its API server advertises it.
func (f *Found) HasAddress(address string) bool {
	return slices.Contains(f.Addresses, address) ||
		slices.ContainsFunc(f.Config.APIServers(), func(n cluster.Node) bool { return peerHost([]string{n.API}) == address })
}

// resolveAll returns each URL as IP:PORT, once for every address that its host name has on this host.
func resolveAll(ctx context.Context, urls []string) (all []string) {
	ctx, cancel := context.WithTimeout(ctx, apiLeadsTimeout)
	defer cancel()
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		ips, _ := net.DefaultResolver.LookupHost(ctx, u.Hostname()) // the API server cannot connect either
		for _, ip := range ips {
			all = append(all, net.JoinHostPort(ip, u.Port()))
		}
	}
	return all
}

// UsesMember reports whether the host's API server connects to a member, whose host has the given
// addresses now. Names and former addresses prove nothing, because a copy of a cluster shares them.
func (f *Found) UsesMember(m cluster.Member, addresses []string) bool {
	own := peerHost(m.ClientURLs)
	return slices.ContainsFunc(f.EtcdAddresses, func(server string) bool {
		ip, port, _ := net.SplitHostPort(server)
		sameHost := ip == own || slices.Contains(addresses, ip)
		if isLoopback(ip) {
			sameHost = !isLoopback(own) && slices.Contains(f.Addresses, own)
		}
		return sameHost && slices.ContainsFunc(m.ClientURLs, func(u string) bool { return strings.HasSuffix(u, ":"+port) })
	})
}

// UnsurveyedAPIServers returns the API servers in the members' data whose hosts have not been surveyed.
// Data that names no surveyed host may be a copy of another cluster's, so its addresses are only doubtful.
func UnsurveyedAPIServers(list []Surveyed) (out []Referral, doubtful []string) {
	isSurveyed := func(lead RemoteMember) bool {
		address := lead.Address()
		return slices.ContainsFunc(list, func(o Surveyed) bool {
			return o.Peer == address || hostOf(o.Host.Address) == address || o.Found.HasAddress(address)
		})
	}
	isFollowed := func(address string) bool {
		return slices.ContainsFunc(out, func(r Referral) bool { return r.Address() == address })
	}
	for _, s := range list {
		for _, lead := range s.Found.APILeads {
			switch {
			case isSurveyed(lead) || isFollowed(lead.Address()):
			case slices.ContainsFunc(s.Found.APILeads, isSurveyed):
				s.Host.Name = s.Found.Config.Hosts[0].Name
				out = append(out, Referral{RemoteMember: lead, From: s.Host, Lead: true})
			case !slices.Contains(doubtful, lead.Address()):
				doubtful = append(doubtful, lead.Address())
			}
		}
	}
	return out, slices.DeleteFunc(doubtful, isFollowed)
}

// IsAPIServerOf reports whether the host has an API server for the members that were surveyed so far.
func (s Surveyed) IsAPIServerOf(known []Surveyed) bool {
	return len(s.Found.Config.APIServers()) > 0 && slices.ContainsFunc(known, func(o Surveyed) bool {
		return slices.ContainsFunc(o.Found.Config.Members, func(m cluster.Member) bool { return s.Found.UsesMember(m, o.Found.Addresses) })
	})
}
