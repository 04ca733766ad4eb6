package local

import (
	"context"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/workloads"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/firewall"
	"github.com/salvor-project/salvor/internal/host/logscan"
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
	w, err := workloads.Node{Name: h.nodeName(), API: c, IsAdmin: isAdmin, DNS: settings.DNS, Domain: settings.Domain, DNSIsUnknown: h.combined() != nil,
		KubeletLog: func(ctx context.Context) ([]byte, error) { return node.CurrentLog(ctx, n.Unit(), workloads.LogWindow) }}.Observe(ctx)
	h.describeNetwork(ctx, &w)
	switch {
	case w.FromPods.Error != "":
		w.DropsByPolicy = firewall.DropsForwarded(ctx, "iptables", "iptables-legacy", "iptables-nft")
	case !isAdmin && w.UsesPodNetwork: // only other hosts learn whether it matters, and a tool that is not in use would load its modules
		w.DropsByPolicy = firewall.DropsForwarded(ctx, "iptables")
	}
	return w, err
}

// describeNetwork adds what the runtime's network says about the next pod, because a node may not have started one for months.
func (h localHost) describeNetwork(ctx context.Context, w *cluster.Workloads) {
	socket, _ := h.runtimeSocket()
	c, err := cri.Dial(ctx, socket)
	if err != nil {
		return // the runtime's own link shows that
	}
	defer c.Close()
	network := c.Network(ctx)
	if name := network.MissingPlugin(); name != "" {
		w.MissingPlugin = logscan.MissingPluginError(name, network.Dirs)
	}
	host, _ := h.cfg.Host(h.host)
	sandboxes, _ := c.SandboxIDs(ctx) // without them, no network is untried
	if tried, _ := os.ReadFile(cri.TriedNetworkFile(host)); network.IsUntried(cri.ResultDir, sandboxes) && string(tried) != network.Name {
		w.UntriedNetwork = network.Name
	}
}
