package local

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/firewall"
)

const (
	// dialTimeout allows for one lost packet, which TCP sends again after a second.
	dialTimeout = 1500 * time.Millisecond
	// dialDelay is how long a member may take to show that it serves, which spares the others a dial.
	dialDelay = 500 * time.Millisecond
)

// startNetwork returns a function that observes the network once. It calls that at once if a member runs
// and does not serve, because waiting for that member can take most of the observation's time.
func (h localHost) startNetwork(ctx context.Context, members []*memberState) func() cluster.Known[cluster.NetworkFacts] {
	network := sync.OnceValue(func() cluster.Known[cluster.NetworkFacts] {
		return probe.Value(ctx, func() (cluster.NetworkFacts, error) { return h.network(ctx), nil })
	})
	for _, m := range members {
		go func() {
			select {
			case <-m.known:
			case <-time.After(dialDelay):
				network()
			}
		}()
	}
	return network
}

// mayBeCutOff reports whether the network can be what fails on a host. A stopped member needs none.
func mayBeCutOff(f cluster.HostFacts) bool {
	if slices.ContainsFunc(f.Members, func(m cluster.MemberFacts) bool { return m.Process.OK && !m.Process.Value.Running }) {
		return false
	}
	return slices.ContainsFunc(f.Members, func(m cluster.MemberFacts) bool { return !probe.Serving(m.Live) }) ||
		slices.ContainsFunc(f.Node.APIServers, func(a cluster.APIServer) bool { return a.Layer != "" && !a.Ready.Value.OK && a.Refused == 0 }) ||
		slices.ContainsFunc(f.Node.Objects.Value.Nodes.Value, func(n cluster.NodeState) bool { return !n.Ready })
}

// network dials all the ports that this host needs and its own, and checks its firewall for the latter.
func (h localHost) network(ctx context.Context) (n cluster.NetworkFacts) {
	var own []cluster.Dial
	for _, d := range wait.Parallel(h.ports(), func(d cluster.Dial) cluster.Dial { return dial(ctx, d) }) {
		if d.Host != h.host {
			n.Dials = append(n.Dials, d)
			continue
		}
		if own = append(own, d); d.Result == cluster.DialOpen {
			n.Listening = append(n.Listening, d.Address)
		}
	}
	n.Blocked = h.blockedPorts(ctx, own, n.Dials)
	return n
}

// ports returns the cluster's addresses that matter to this host.
func (h localHost) ports() (all []cluster.Dial) {
	add := func(port cluster.Port, host string, urls ...string) {
		for _, text := range urls {
			if u, err := url.Parse(text); err == nil && u.Hostname() != "" {
				all = append(all, cluster.Dial{Port: port, Host: host, Name: u.Hostname(), Address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))})
			}
		}
	}
	n, _ := h.cfg.Node(h.host)
	hasMember := h.cfg.HasMember(h.host)
	for _, m := range h.cfg.Members {
		if hasMember {
			add(cluster.PortPeer, m.Host, m.PeerURLs...)
		}
		if m.Host == h.host || !hasMember && n.API != "" {
			add(cluster.PortClient, m.Host, m.ClientURLs...)
		}
	}
	for _, api := range h.cfg.APIServers() {
		add(cluster.PortAPI, api.Host, api.API)
	}
	add(cluster.PortEndpoint, "", h.cfg.Kubernetes.LoadBalancer)
	return all
}

func dial(ctx context.Context, d cluster.Dial) cluster.Dial {
	d.Result = cluster.DialUnknown
	lookup, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(lookup, "ip", d.Name)
	if err != nil {
		if dns := new(net.DNSError); errors.As(err, &dns) && !dns.IsTimeout && lookup.Err() == nil {
			d.Result = cluster.DialUnresolved
		}
		return d
	}
	d.IP = ips[0].Unmap().String()
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", d.Address)
	switch {
	case err == nil:
		_ = conn.Close()
		d.Result = cluster.DialOpen
	case ctx.Err() != nil:
	case errors.Is(err, syscall.ECONNREFUSED):
		d.Result = cluster.DialRefused
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		d.Result = cluster.DialNoRoute
	case cluster.ReasonOf(err) == cluster.ReasonSilent:
		d.Result = cluster.DialTimedOut
	}
	return d
}

// blockedPorts checks whether the firewall lets the others connect to the host's own addresses.
func (h localHost) blockedPorts(ctx context.Context, own, others []cluster.Dial) (blocked []cluster.BlockedPort) {
	var checked []cluster.Dial
	var connections []firewall.Connection
	for _, d := range own {
		if c, ok := h.connectionTo(d, others); ok {
			checked, connections = append(checked, d), append(connections, c)
		}
	}
	if len(connections) == 0 {
		return nil
	}
	for i, b := range firewall.Check(ctx, connections) {
		if b.Rule != "" {
			blocked = append(blocked, cluster.BlockedPort{Port: checked[i].Port, Address: checked[i].Address, Rule: b.Rule, Open: b.Open})
		}
	}
	return blocked
}

// connectionTo returns a typical connection to one of the host's addresses. It reports false if no other host needs one.
func (h localHost) connectionTo(own cluster.Dial, others []cluster.Dial) (c firewall.Connection, needed bool) {
	ip, err := netip.ParseAddr(own.IP)
	_, port, _ := net.SplitHostPort(own.Address) // ports has joined them
	number, _ := strconv.ParseUint(port, 10, 16)
	c = firewall.Connection{From: ip.Next(), To: netip.AddrPortFrom(ip, uint16(number)), Interface: interfaceOf(ip)}
	client := map[cluster.Port]cluster.Port{cluster.PortPeer: cluster.PortPeer, cluster.PortClient: cluster.PortAPI, cluster.PortAPI: cluster.PortEndpoint}[own.Port]
	for _, d := range append([]cluster.Dial{own}, others...) { // with its own address, all members get the same command
		hasOwnMember := own.Port == cluster.PortClient && h.cfg.HasMember(d.Host)
		if from, err := netip.ParseAddr(d.IP); err == nil && d.Port == client && !hasOwnMember && from.Is4() == ip.Is4() && !slices.Contains(c.Clients, from) {
			c.From, c.Clients = from, append(c.Clients, from)
		}
	}
	slices.SortFunc(c.Clients, netip.Addr.Compare)
	if own.Port == cluster.PortAPI { // a load balancer may connect from other addresses
		c.Clients = nil
	}
	return c, err == nil && (own.Port == cluster.PortAPI || len(c.Clients) > 0 && (own.Port != cluster.PortPeer || len(h.cfg.Members) > 1))
}

// interfaceOf returns the name of the interface that has an address, or "".
func interfaceOf(ip netip.Addr) string {
	if ip.IsLoopback() {
		return "lo"
	}
	all, _ := net.Interfaces() // without them, no rule for an interface matches
	for _, i := range all {
		addresses, _ := i.Addrs()
		for _, a := range addresses {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr() == ip {
				return i.Name
			}
		}
	}
	return ""
}
