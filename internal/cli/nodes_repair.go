package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/plan"
)

func (a *app) repairNodeCommand() *cobra.Command {
	return a.task(&cobra.Command{
		Use:   "repair HOST",
		Short: "Restore the lost keys and manifests of a control plane node from another node",
		Long: `Repair gives a kubeadm control plane node the certificates, kubeconfigs and static pod
manifests that it has lost. It copies the CAs from another node, issues new certificates,
adapts that node's manifests, and restarts the static pods. Files that exist stay, except
for empty ones, and a certificate or key whose other half is lost. If the node has lost
its etcd data too, the etcd manifest is changed so that it cannot start empty;
run ` + "`salvor recover`" + ` afterwards.`,
		Args: args(cobra.ExactArgs(1)),
	}, func(ctx context.Context, r *request) (p plan.Plan, err error) {
		p, r.files, err = r.PlanNodeRepair(ctx, r.fleet, r.args[0], r.name)
		return p, err
	})
}
