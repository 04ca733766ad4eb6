package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// kube-vip has dropped its address because admin.conf is unbound, so the binding is what needs a repair.
func TestUnboundAdminIsRepairedWithoutEndpoint(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().ClientsFail(cluster.ClientCheck{Error: "configmaps is forbidden", Unbound: true})
	for _, m := range []string{"m1", "m2", "m3"} {
		endpoint := &w.Node(m).APIServers[1]
		*endpoint = cluster.APIServer{URL: endpoint.URL, NamedIn: endpoint.NamedIn, Layer: cluster.LayerNone}
	}
	d := diagnose.Diagnose(w.Facts)
	if !has(d.Findings, rules.BalancerDown) || d.Next != "salvor recover" || len(d.Repairs()) == 0 {
		t.Errorf("got %v, %q and the repairs %v; want the load balancer down, and a repair", codesOf(d), d.Next, d.Repairs())
	}
}
