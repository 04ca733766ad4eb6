package discover

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// soleTimeout limits each attempt to read the nodes.
const soleTimeout = 10 * time.Second

// isSoleControlPlane reports whether the data of the host's only member has this host as its only
// control plane node. An empty cluster that replaced a larger one has none, because a kubelet that
// registers again may not give itself that role. A member that was restored alone has several.
func isSoleControlPlane(ctx context.Context, cfg cluster.Config, running bool) bool {
	if len(cfg.Members) != 1 || len(cfg.Kubernetes.Nodes) != 1 {
		return false
	}
	read := func(live bool) ([]cluster.StoredNode, error) {
		ctx, cancel := context.WithTimeout(ctx, soleTimeout)
		defer cancel()
		return ReadNodes(ctx, cfg, NodeSource{DB: cfg.Members[0].DB(), Member: cfg.Members[0].Name, Live: live})
	}
	nodes, err := read(running)
	if err != nil && running { // its certificates may have expired
		nodes, err = read(false)
	}
	nodes = slices.DeleteFunc(nodes, func(n cluster.StoredNode) bool { return !n.ControlPlane })
	return err == nil && len(nodes) == 1 && nodes[0].Name == cfg.Kubernetes.Nodes[0].NodeName()
}
