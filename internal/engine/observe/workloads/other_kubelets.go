package workloads

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
)

const (
	// maxKubelets limits the other kubelets that are asked for their settings.
	maxKubelets = 8
	// kubeletTimeout is short, because the API server need not be able to reach the kubelets.
	kubeletTimeout = 400 * time.Millisecond
)

// otherNodes returns the nodes that are sampled.
func (n Node) otherNodes(ctx context.Context) []string {
	names, _ := n.API.FirstNodes(ctx, maxKubelets) // the node's own requests show whether the API works
	return slices.DeleteFunc(names, func(name string) bool { return name == n.Name })
}

// otherDNS queries the servers that other kubelets give to their pods, if those differ from this node's.
func (n Node) otherDNS(ctx context.Context, nodes []string) []cluster.NodeRequest {
	return slices.DeleteFunc(wait.Parallel(nodes, func(name string) cluster.NodeRequest {
		limited, cancel := context.WithTimeout(ctx, kubeletTimeout)
		defer cancel()
		server, _ := n.API.ClusterDNS(limited, name) // the other links show a kubelet that does not respond
		address, err := netip.ParseAddr(server)
		if err != nil || server == n.DNS || address.IsLinkLocalUnicast() { // a node-local cache cannot be asked from here
			return cluster.NodeRequest{}
		}
		r := n.query(ctx, server, anyTry, dial)
		r.Node = name
		return r
	}), func(r cluster.NodeRequest) bool { return r.Error == "" })
}
