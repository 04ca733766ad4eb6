package gather

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

// checkKeepsConnections refuses a plan that stops the API server of a host whose SSH address is the virtual IP.
// The host would give up that address, and neither the run nor a resume could reach it.
func checkKeepsConnections(f cluster.Facts, p plan.Plan) error {
	for _, h := range f.Config.Hosts {
		seen, _ := f.Host(h.Name)
		running := seen.Node.Kubernetes.Value.Running.Value
		movesAddress := running["kube-vip"].PID != 0 || running["keepalived"].PID != 0
		stopsAPI := func(s plan.Step) bool {
			return s.Host == h.Name && s.Action.Traits().Stops.Role == cluster.RoleAPIServer
		}
		if movesAddress && f.Config.IsReachedAtEndpoint(h) && slices.ContainsFunc(p.Steps, stopsAPI) {
			return workflow.Refuse([]i18n.Text{i18n.Textf("The SSH address of %s is the API's virtual IP, which it may lose when its API server stops. Set its hosts[].address to %s.",
				h.Name, f.Config.OwnAddress(h.Name))})
		}
	}
	return nil
}
