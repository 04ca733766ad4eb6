package command

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow/balancer"
)

// Balancer returns `salvor cluster balancer`.
func Balancer(sess *session.Session) *cobra.Command {
	force := false
	c := caserun.Task(sess, &cobra.Command{
		Use:         "balancer",
		Short:       "Point HAProxy at the API servers in salvor.yaml",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Replace the servers of one HAProxy backend with the API servers in salvor.yaml.
On one host at a time, the configuration is validated and HAProxy is reloaded.
keepalived and kube-vip have no server pool, so they need no change.`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		if len(r.Fleet.Config.Balancer.Hosts) == 0 {
			return plan.Plan{}, i18n.Errorf("salvor.yaml has no balancer (docs/guides/standby.md)")
		}
		if r.Fleet.Config.Standby.Of != "" {
			return plan.Plan{}, i18n.Errorf("%w: this cluster is a standby, and nodes that connect to it before a takeover would terminate their pods", plan.ErrRefused)
		}
		if _, err := r.Fleet.API(ctx); err != nil && !force {
			return plan.Plan{}, i18n.WithHint(i18n.Errorf("%w: %w", plan.ErrRefused, err), "to point the load balancer there anyway, add --force")
		}
		pools, err := balancer.Pools(ctx, r.Fleet)
		if err != nil {
			return plan.Plan{}, err
		}
		return pools.Plan(r.Fleet.Config, r.CaseName)
	})
	c.Flags().BoolVar(&force, "force", false, "proceed even if no API server responds")
	return c
}
