package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/workflow"
)

// SSHAddress returns the host and port of a host's sshd, or "" if it is not reached directly over SSH.
func SSHAddress(h cluster.Host) string {
	if h.Via != cluster.ViaSSH {
		return ""
	}
	route, err := sshconfig.Default().Resolve(h.Address, h.Jump, "")
	if err != nil || len(route.Jump) > 0 || route.Address.ProxyCommand != "" {
		return ""
	}
	return route.Address.HostPort()
}

// Boots returns the current boot session of each host that responds, by host name.
func Boots(ctx context.Context, fleet *rpc.Fleet) map[string]action.BootSession {
	ctx, cancel := timelimit.WithTimeout(ctx, workflow.DefaultTimeout)
	defer cancel()
	all := map[string]action.BootSession{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, name := range fleet.Config.ClusterHosts() {
		h, _ := fleet.Host(name) // the host comes from the configuration
		wg.Go(func() {
			var session action.BootSession
			if state, raw, _ := h.Done(ctx, fleet.Config, "", action.AwaitBoot{}); state == action.Yes && json.Unmarshal(raw, &session) == nil {
				mu.Lock()
				defer mu.Unlock()
				all[name] = session
			}
		})
	}
	wg.Wait()
	return all
}

// Hook fills in a hook's placeholders with a host's settings from salvor.yaml.
func Hook(cfg cluster.Config, h cluster.Host, hook []string) ([]string, error) {
	n, _ := cfg.Node(h.Name)
	at, _ := cluster.ParseSSHAddress(h.Address) // a local host has no address
	return nodehealth.NodeStatus{Name: cmp.Or(n.NodeName(), h.Name), Address: at.Host, Zone: h.Zone}.Fill(hook)
}

// Ports returns the addresses on which a control plane host listens while it is up. The SSH address
// has the key "sshd", and every other address is its own key.
func Ports(cfg cluster.Config, h cluster.Host) map[string]string {
	ports := map[string]string{"sshd": SSHAddress(h)}
	for _, e := range observe.EndpointsOn(cfg, h.Name) {
		ports[e.Address] = e.Address
	}
	return ports
}
