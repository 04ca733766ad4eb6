package gather

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestPlanMustNotCutItsOwnConnection(t *testing.T) {
	for _, c := range []struct {
		address, program, stopped string
		refused                   bool
	}{
		{"root@10.0.0.100", "kube-vip", "hm1", true},
		{"10.0.0.100:22", "keepalived", "hm1", true},
		{"root@10.0.0.100", "kube-vip", "hm2", false},
		{"root@10.0.0.100", "nginx", "hm1", false}, // the endpoint is the host's public address
		{"root@10.0.0.1", "kube-vip", "hm1", false},
	} {
		w := stories.HealthyControlPlane().WithPrograms()
		cfg := &w.Facts.Config
		cfg.Kubernetes.LoadBalancer, cfg.Hosts[0].Via, cfg.Hosts[0].Address = "https://10.0.0.100:6443", cluster.ViaSSH, c.address
		w.Kube("m1").Running.Value[c.program] = cluster.ProcessInfo{PID: 7}
		p := plan.Plan{Steps: []plan.Step{{Host: c.stopped, Action: action.DisableComponent{Role: cluster.RoleAPIServer}}}}
		if err := checkKeepsConnections(w.Facts, p); errors.Is(err, plan.ErrRefused) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
