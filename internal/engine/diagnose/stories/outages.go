package stories

import (
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// PeerPortsClosed makes a firewall on every host reject the other members, which then never respond.
func (w *World) PeerPortsClosed() *World {
	address := func(i int) string { return fmt.Sprintf("10.0.0.%d:2380", i+1) }
	for i := range w.Facts.Hosts {
		h := &w.Facts.Hosts[i]
		h.Members[0].Live = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.LiveMember]("context deadline exceeded"))
		network := cluster.NetworkFacts{Listening: []string{address(i)}, Blocked: []cluster.BlockedPort{{Port: cluster.PortPeer, Address: address(i),
			Rule: "-A INPUT -j REJECT", Open: "iptables -I INPUT -p tcp --dport 2380 -j ACCEPT"}}}
		for j, other := range w.Facts.Hosts {
			if j != i {
				network.Dials = append(network.Dials, cluster.Dial{Port: cluster.PortPeer, Host: other.Name, Address: address(j), Result: cluster.DialNoRoute})
			}
		}
		h.Node.Network = cluster.Is(network)
	}
	return w.NoEtcd()
}

// EndpointFails makes every host fail to reach the endpoint, although its own API server works. Call WithPrograms first.
func (w *World) EndpointFails(result cluster.DialResult) *World {
	for i := range w.Facts.Hosts {
		n := &w.Facts.Hosts[i].Node
		n.APIServers[1] = cluster.APIServer{URL: n.APIServers[1].URL, NamedIn: n.APIServers[1].NamedIn, Layer: cluster.LayerNone}
		n.Network = cluster.Is(cluster.NetworkFacts{Dials: []cluster.Dial{{Port: cluster.PortEndpoint, Address: "10.0.0.100:6443", Name: "10.0.0.100", IP: "10.0.0.100", Result: result}}})
	}
	return w.ClientsFail(cluster.ClientCheck{Error: "EOF", WorksLocally: true})
}

// PodsRefused makes every kubelet fail to start etcd's pod. Call WithPrograms first.
func (w *World) PodsRefused(message string) *World {
	w.Dead("m1", "m2", "m3")
	for i := range w.Facts.Hosts {
		etcd := &w.Facts.Hosts[i].Node.Setup.Value.Programs[2]
		etcd.Since, etcd.Refused, etcd.Errors = time.Time{}, true, []string{message}
	}
	return w
}

// NodesDeleted removes Nodes from the API while their kubelets run. Call WithPrograms first.
func (w *World) NodesDeleted(names ...string) *World {
	for i := range w.Facts.Hosts {
		w.Facts.Hosts[i].Node.Setup.Value.NodeName = w.Facts.Hosts[i].Name
	}
	return w.EachObjects(func(o *cluster.APIObjects) {
		o.Nodes.Value = slices.DeleteFunc(o.Nodes.Value, func(n cluster.NodeState) bool { return slices.Contains(names, n.Name) })
	})
}
