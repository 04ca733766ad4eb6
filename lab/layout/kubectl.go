package layout

import (
	"context"

	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// Kubectl runs the lab's kubectl as the operator, through the load balancer.
func (c *Cluster) Kubectl(ctx context.Context, args ...string) ([]byte, error) {
	kubectl, err := c.Build.Program(ctx, "kubectl")
	if err != nil {
		return nil, err
	}
	base := []string{kubectl, "--kubeconfig", state.Kubeconfig(), "--request-timeout=10s"}
	return proc.Cmd{Args: append(base, args...)}.Output(ctx)
}

// UntaintIfNoWorkers allows pods on the control plane nodes if the lab has no workers.
func (c *Cluster) UntaintIfNoWorkers(ctx context.Context) error {
	if c.Plan.Workers > 0 {
		return nil
	}
	_, err := c.Kubectl(ctx, "taint", "nodes", "--all", c.Plan.dialect().taint+"-")
	return err
}
