package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// PortUnreachable is the finding code for a port that a node needs and cannot connect to.
const PortUnreachable Code = "port-unreachable"

// networkRules detects what keeps the nodes from connecting to each other.
func networkRules() []rule {
	return []rule{
		{
			code: PortUnreachable, severity: Critical, needs: []Need{NeedHost},
			find: findUnreachablePorts, params: []string{"why"},
			transient: true,
			title:     "A node cannot connect to a port that it needs",
			finding:   "{subject} is cut off: {why}.",
			repair:    "Open the port, or correct the name or the route. The programs then reconnect by themselves.",
			wrong:     "Restarting the members, or restoring a snapshot.",
			messages:  []string{"connect: no route to host", "dial tcp: lookup …: no such host"},
		},
	}
}

func findUnreachablePorts(v view.Cluster) (out []occurrence) {
	for _, h := range v.Facts.Hosts {
		link, all := obstacles(v, h)
		if len(all) == 0 {
			continue
		}
		s := occurrence{subject: h.Name, link: link, args: []any{all[0].Why}}
		for _, o := range all {
			s.evidence = append(s.evidence, o.Why)
		}
		if !all[0].Firewall {
			s.confidence = Likely // a route can come and go
		}
		out = append(out, s)
	}
	return out
}

// obstacles returns the first link of a host that lacks the connections it needs, and what prevents them.
func obstacles(v view.Cluster, h cluster.HostFacts) (cluster.LinkName, []chain.Obstacle) {
	waitsForPeers := slices.ContainsFunc(v.InState(cluster.StateStuck, cluster.StateNoQuorum), func(m view.Member) bool { return m.Config.Host == h.Name })
	if all, hosts := obstaclesAt(v, h, cluster.PortPeer); waitsForPeers && len(v.Members)-hosts < v.Quorum {
		return cluster.LinkEtcd, all
	}
	if all, hosts := obstaclesAt(v, h, cluster.PortClient); hosts == len(v.Members) && !apiReady(v, h.Name) {
		return cluster.LinkAPIServer, all
	}
	if l := brokenLink(v, h.Name); l.Obstacle.Firewall {
		return l.Name, []chain.Obstacle{l.Obstacle}
	}
	// A worker needs an API server's own port only if that is the endpoint.
	for _, d := range h.Node.Network.Value.Dials {
		isEndpoint := slices.ContainsFunc(h.Node.APIServers, func(a cluster.APIServer) bool { return !a.Direct && a.URL == "https://"+d.Address })
		if o, found := chain.ObstacleOf(v.Facts, h.Name, d); found && d.Port == cluster.PortAPI && isEndpoint && chain.FailsToReachEndpoint(h) {
			return cluster.LinkEndpoint, []chain.Obstacle{o}
		}
	}
	return "", nil
}

// obstaclesAt explains a host's failed dials to one kind of port, and counts the hosts that it cannot connect to.
func obstaclesAt(v view.Cluster, h cluster.HostFacts, port cluster.Port) (all []chain.Obstacle, hosts int) {
	dials, cutOff := h.Node.Network.Value.Dials, map[string]bool{}
	for _, d := range dials {
		otherURLWorks := slices.ContainsFunc(dials, func(x cluster.Dial) bool { return x.Host == d.Host && x.Port == port && !x.Failed() })
		if o, found := chain.ObstacleOf(v.Facts, h.Name, d); found && d.Port == port && !otherURLWorks {
			all, cutOff[d.Host] = append(all, o), true
		}
	}
	return all, len(cutOff)
}
