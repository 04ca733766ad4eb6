package cli

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) powerCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "power",
		Short: "Switch the cluster off and on in order, reboot machines, follow a UPS",
		Long:  "Pods stop in their place and start there again (docs/POWER.md).\n\n" + exitCodes,
		Args:  args(cobra.NoArgs),
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(a.powerOffCommand(), a.rebootCommand(), a.upsCommand(), a.task(&cobra.Command{
		Use:   "on",
		Short: "Start the machines and whatever is stopped, until all nodes are Ready",
		Long: `On runs hooks.powerOn for the machines that do not answer, and waits for them. Nodes
that were cordoned before the stop stay so. It also takes back a stop that was
interrupted.`,
		Args: args(cobra.NoArgs),
	}, func(ctx context.Context, r *request) (plan.Plan, error) {
		return workflow.PlanPowerOn(ctx, r.fleet, r.name)
	}))
	return c
}

func graceFlag(c *cobra.Command, grace *time.Duration) {
	c.Flags().DurationVar(grace, "grace", 5*time.Minute, "the longest that a pod gets to end, whatever it asks for")
}

func (a *app) powerOffCommand() *cobra.Command {
	var o workflow.Stopping
	var away cluster.Span
	c := &cobra.Command{
		Use:   "off",
		Short: "Back up, then stop pods, API servers, etcd and the machines",
		Long: `Off refuses a cluster that might not come back: with a critical finding, a machine
that does not answer, or a certificate that ends before the planned return.`,
		Args: args(cobra.NoArgs),
	}
	c.Flags().TextVar(&away, "for", cluster.Span(7*24*time.Hour), "the `TIME` until the planned return")
	c.Flags().BoolVar(&o.Force, "force", false, "stop what answers, whatever speaks against it or fails")
	graceFlag(c, &o.Grace)
	return a.task(c, func(ctx context.Context, r *request) (plan.Plan, error) {
		r.before = func() error {
			err := r.LastBackup(ctx, r.fleet.Config)
			if err != nil && o.Force {
				a.complain(err, codeOK)
				return ctx.Err()
			}
			return err
		}
		r.after = func(folder casefile.Folder) error { return r.AwaitOff(ctx, r.fleet, folder) }
		o.Until = time.Now().Add(time.Duration(away))
		return r.PlanPowerOff(ctx, r.fleet, o, r.name)
	})
}

func (a *app) rebootCommand() *cobra.Command {
	var workers bool
	var grace time.Duration
	c := &cobra.Command{
		Use:   "reboot [HOST...]",
		Short: "Start machines anew, each when the one before is back",
		Long:  "Reboot moves no pod and asks no disruption budget: `kubectl drain` does that before.",
	}
	c.Flags().BoolVar(&workers, "workers", false, "all machines without etcd or an API server")
	graceFlag(c, &grace)
	return a.task(c, func(ctx context.Context, r *request) (plan.Plan, error) {
		if workers == (len(r.args) > 0) || len(slices.Compact(slices.Sorted(slices.Values(r.args)))) < len(r.args) {
			return plan.Plan{}, usageError{i18n.Errorf("name each host once, or give --workers")}
		}
		if workers {
			r.args = slices.DeleteFunc(r.fleet.Config.Machines(), r.fleet.Config.IsControlPlane)
		}
		return r.PlanReboot(ctx, r.fleet, grace, r.args, r.name)
	})
}

func (a *app) upsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "ups",
		Short: "Follow a UPS: back up on battery, stop in time, start when mains are back",
		Long: `Ups runs on one machine, best beside the cluster (packaging/salvor-ups.service).
power.ups in salvor.yaml names the UPS, and is the approval of what this does.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := a.load()
			if err = cmp.Or(a.formats("text"), err); err != nil || cfg.Power.UPS == "" {
				return cmp.Or(err, i18n.Errorf("salvor.yaml has no power.ups (docs/POWER.md)"))
			}
			a.outlive()
			return a.workflow().FollowUPS(c.Context(), cfg)
		},
	}
}
