package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) balancerCommand() *cobra.Command {
	force := false
	c := a.task(&cobra.Command{
		Use:   "balancer",
		Short: "Make HAProxy send to the API servers of salvor.yaml, and to no others",
		Long: `Balancer rewrites the servers of one backend, has HAProxy check the file, and reloads
it, one machine after another. keepalived and kube-vip have no pool to change.`,
		Args: args(cobra.NoArgs),
	}, func(ctx context.Context, r *request) (plan.Plan, error) {
		if len(r.fleet.Config.Balancer.Hosts) == 0 {
			return plan.Plan{}, i18n.Errorf("salvor.yaml has no balancer (docs/STANDBY.md)")
		}
		if r.fleet.Config.Standby.Of != "" {
			return plan.Plan{}, i18n.Errorf("%w: this is a standby, and nodes that see its own data end their pods", plan.ErrRefused)
		}
		if _, err := r.fleet.API(ctx); err != nil && !force {
			return plan.Plan{}, i18n.WithHint(i18n.Errorf("%w: %w", plan.ErrRefused, err), "--force sends there all the same")
		}
		pools, err := workflow.Pools(ctx, r.fleet)
		if err != nil {
			return plan.Plan{}, err
		}
		return pools.Plan(r.fleet.Config, r.name)
	})
	c.Flags().BoolVar(&force, "force", false, "also if none of the API servers answers")
	return c
}
