package local

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/workloads"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// observesWorkloads reports whether the host runs pods, and Salvor can see its kubelet.
func (h localHost) observesWorkloads() bool {
	n, _ := h.cfg.Node(h.host)
	return h.observesSetup() && n.HasKubelet()
}

func (h localHost) observeWorkloads(ctx context.Context, c *client.Client, isAdmin bool) (cluster.Workloads, error) {
	n, _ := h.cfg.Node(h.host)
	settings := h.kubeletSettings()
	// A server that embeds its kubelet generates those settings.
	return workloads.Node{Name: h.nodeName(), API: c, IsAdmin: isAdmin, DNS: settings.DNS, Domain: settings.Domain, DNSIsUnknown: h.combined() != nil,
		KubeletLog: func(ctx context.Context) []byte { return node.CurrentLog(ctx, n.Unit(), workloads.LogWindow) }}.Observe(ctx)
}
