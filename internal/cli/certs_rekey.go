package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func (a *app) rekeyCommands() []*cobra.Command {
	return []*cobra.Command{a.newCACommand(),
		a.rotateCommand(workflow.Rotation{}, &cobra.Command{
			Use:   "rotate-ca prepare|complete",
			Short: "Change to a new CA while the cluster serves",
			Long: `Prepare has everybody trust a new CA beside the old one, and gives kubelets and
the control plane client certificates of it. Then hand out the new kubeconfigs.
Complete, ten minutes later at least, has servers use it and the old one refused.
The CAs of etcd and of the front proxy stay.`}),
		a.rotateCommand(workflow.Rotation{SAKey: true}, &cobra.Command{
			Use:   "rotate-sa-key prepare|complete",
			Short: "Change the key that signs service accounts' tokens while the cluster serves",
			Long: `Prepare has new tokens signed with a new key, while old ones stay valid. Complete, an
hour later at least, ends those. Both restart the API servers, one at a time.`})}
}

func (a *app) rotateCommand(o workflow.Rotation, c *cobra.Command) *cobra.Command {
	c.ValidArgs, c.Args = []string{"prepare", "complete"}, args(cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs))
	c.Flags().BoolVar(&o.Early, "now", false, "complete without that wait, as when the old key was stolen")
	return a.task(c, func(ctx context.Context, r *request) (p plan.Plan, err error) {
		o.Completes = r.args[0] == "complete"
		p, r.files, err = r.PlanRotation(ctx, r.fleet, o, r.name)
		return p, err
	})
}

func (a *app) newCACommand() *cobra.Command {
	var from string
	var source sourceFlags
	c := &cobra.Command{
		Use:   "new-ca",
		Short: "Replace CAs that have expired or are lost, with everything down",
		Long: `New-ca gives all machines new CAs and certificates, and restarts what uses them. With
--from, the cluster's data, it also mends cluster-info and the caBundles of webhooks.

Control planes that were installed anew get all their files from their own kubeadm,
by the configuration in that data. ` + "`salvor recover`" + ` then restores it for the new CA.

` + sourceHelp,
		Args: args(cobra.NoArgs),
	}
	c.Flags().StringVar(&from, "from", "", "the `SOURCE` with the cluster's data")
	source.addFlags(c)
	return a.task(c, func(ctx context.Context, r *request) (p plan.Plan, err error) {
		var data *objects.Source
		if from != "" {
			if data, err = a.openSource(c, from, &source); err != nil {
				return p, err
			}
			defer data.Close()
		}
		p, r.files, err = r.PlanNewCA(ctx, r.fleet, data, r.name)
		return p, err
	})
}
