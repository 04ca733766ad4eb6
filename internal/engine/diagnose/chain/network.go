package chain

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Obstacle is what keeps a host from connecting to a port.
type Obstacle struct {
	// Why states what was observed. It is absent if only the place to look is known.
	Why i18n.Text `json:"why,omitzero"`
	// Advice says what a person has to do, and Command does or begins that on Host.
	Advice  i18n.Text `json:"advice,omitzero"`
	Host    string    `json:"host"`
	Command string    `json:"command"`
	// Firewall is true if Why names a rule.
	Firewall bool `json:"firewall,omitempty"`
}

// ObstacleOf explains a failed dial from one host to another. It reports false if the dial succeeded, or
// may have failed only because the other host or its program is down.
func ObstacleOf(f cluster.Facts, from string, d cluster.Dial) (Obstacle, bool) {
	target, _ := f.Host(d.Host)
	network, known := target.Node.Network.Get()
	blocked := slices.IndexFunc(network.Blocked, func(b cluster.BlockedPort) bool { return b.Address == d.Address })
	serves := slices.ContainsFunc(target.Members, func(m cluster.MemberFacts) bool { return MemberResponse(m.Live, false) == Serving })
	switch {
	case !d.Failed():
	case d.Result == cluster.DialUnresolved:
		return unresolved(from, d), true
	case known && blocked >= 0:
		return closedBy(d.Host, network.Blocked[blocked]), true
	case known && slices.Contains(network.Listening, d.Address):
		return filtered(from, d, i18n.Textf("%s cannot connect to %s (%s), although %s listens there", from, d.Address, resultText(d), d.Host)), true
	case serves && d.Port != cluster.PortAPI && d.Result != cluster.DialRefused:
		return filtered(from, d, i18n.Textf("%s cannot connect to %s (%s), although etcd serves on %s", from, d.Address, resultText(d), d.Host)), true
	}
	return Obstacle{}, false
}

func filtered(from string, d cluster.Dial, why i18n.Text) Obstacle {
	return Obstacle{Why: why, Advice: i18n.Textf("Check the firewalls, security groups and routes between %s and %s.", from, d.Host),
		Host: d.Host, Command: "iptables -S; nft list ruleset"}
}

func resultText(d cluster.Dial) i18n.Text {
	switch d.Result {
	case cluster.DialRefused:
		return i18n.Textf("connection refused")
	case cluster.DialNoRoute:
		return i18n.Textf("no route to host")
	}
	return i18n.Textf("timed out")
}

func unresolved(host string, d cluster.Dial) Obstacle {
	return Obstacle{Why: i18n.Textf("the name %s does not resolve on %s", d.Name, host),
		Advice: i18n.Textf("Correct the DNS, or add the address of %s to /etc/hosts.", d.Name),
		Host:   host, Command: "getent hosts " + cmdline.QuoteShell(d.Name) + " || vi /etc/hosts"}
}

func closedBy(host string, b cluster.BlockedPort) Obstacle {
	return Obstacle{Why: i18n.Textf("the firewall of %s closes %s with the rule `%s`", host, b.Address, b.Rule),
		Advice: i18n.Textf("Open the port, and change the saved rules too, so that it stays open after a reboot."),
		Host:   host, Command: b.Open, Firewall: true}
}

// FailsToReachEndpoint reports whether a host got no HTTP response from an address that is not its own API server's.
func FailsToReachEndpoint(h cluster.HostFacts) bool {
	return slices.ContainsFunc(h.Node.APIServers, func(a cluster.APIServer) bool {
		return !a.Direct && a.Layer != "" && a.Layer != cluster.LayerHTTP
	})
}

// endpointObstacle finds what stands between a host and the endpoint. It blames the load balancer only
// if the host's own API server accepts the same credential.
func (h host) endpointObstacle() Obstacle {
	network, known := h.Node.Network.Get()
	i := slices.IndexFunc(network.Dials, func(d cluster.Dial) bool { return d.Port == cluster.PortEndpoint })
	if !known || i < 0 || !FailsToReachEndpoint(h.HostFacts) {
		return Obstacle{}
	}
	d, blocked := network.Dials[i], slices.IndexFunc(network.Blocked, func(b cluster.BlockedPort) bool { return b.Port == cluster.PortAPI })
	programs := reportedPrograms(h.HostFacts)
	stopped := slices.IndexFunc(programs, func(p cluster.Program) bool {
		return p.Link == cluster.LinkEndpoint && p.Name != cluster.Kubectl && !p.Running()
	})
	o := Obstacle{Host: h.Name, Command: "curl -kv " + cmdline.QuoteShell("https://"+d.Address+"/readyz")}
	switch client, hasClient := h.Node.Client.Get(); {
	case d.Result == cluster.DialUnresolved:
		return unresolved(h.Name, d)
	case d.Result == cluster.DialOpen && blocked >= 0:
		return closedBy(h.Name, network.Blocked[blocked])
	case d.Failed() && stopped >= 0:
		p := programs[stopped]
		why := h.broken(p, i18n.Text{}).Why
		o.Why, o.Command = i18n.Textf("connections to %s fail (%s), and %s", d.Address, resultText(d), why), LogCommand(p)
		if h.all != nil && !slices.ContainsFunc(h.all, func(o cluster.HostFacts) bool { return mayHold(o, d.IP) }) {
			o.Why = i18n.Textf("no node holds the address %s, and %s", d.IP, why)
		}
	case hasClient && client.WorksLocally:
		o.Advice = i18n.Textf("The API server itself works at %s. Check the load balancer and the firewalls in front of it.", h.node.API)
	default:
		return Obstacle{}
	}
	return o
}

// mayHold reports whether a host has an IP address, or its addresses are unknown.
func mayHold(h cluster.HostFacts, ip string) bool {
	addresses, known := h.Node.Addresses.Get()
	return !known || slices.Contains(addresses, ip)
}
