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
		Long: `Restore the certificates, kubeconfigs and static pod manifests that a kubeadm control
plane node has lost. The CAs are copied from another node, new certificates are issued,
that node's manifests are adapted, and the static pods are restarted. Existing files
are kept, except for empty ones and a certificate or key whose other half is lost.

If the node has also lost its etcd data, the etcd manifest is changed so that it
cannot start an empty cluster. Run "salvor recover" afterwards.`,
		Args: usageArgs(cobra.ExactArgs(1)),
	}, func(ctx context.Context, r *taskRequest) (p plan.Plan, err error) {
		p, r.files, err = r.PlanNodeRepair(ctx, r.fleet, r.args[0], r.name)
		return p, err
	})
}
