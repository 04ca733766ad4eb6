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
		Short: "Shut down, start or reboot the cluster safely, or monitor a UPS",
		Long: `Shut down and start the cluster in the right order. Pods are not rescheduled: they
stop on their nodes and start there again (docs/POWER.md).

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(a.powerOffCommand(), a.rebootCommand(), a.upsCommand(), a.task(&cobra.Command{
		Use:   "on",
		Short: "Power on the hosts and start the cluster, until all nodes are Ready",
		Long: `Run hooks.powerOn for the hosts that do not respond, wait for them, and start
whatever is stopped. Nodes that were cordoned before the shutdown stay cordoned.
This also undoes a shutdown that was interrupted.`,
		Args: usageArgs(cobra.NoArgs),
	}, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		return workflow.PlanPowerOn(ctx, r.fleet, r.name)
	}))
	return c
}

func graceFlag(c *cobra.Command, grace *time.Duration) {
	c.Flags().DurationVar(grace, "grace", 5*time.Minute, "upper limit on each pod's termination grace period")
}

func (a *app) powerOffCommand() *cobra.Command {
	var o workflow.StopOptions
	var downtime cluster.Span
	c := &cobra.Command{
		Use:   "off",
		Short: "Take a backup, then stop the pods, API servers, etcd and hosts",
		Long: `Shut down the cluster. This is refused if the cluster might not start again: if there
is a critical finding, a host does not respond, or a certificate expires before the
planned restart.`,
		Args: usageArgs(cobra.NoArgs),
	}
	c.Flags().TextVar(&downtime, "for", cluster.Span(7*24*time.Hour), "`TIME` until the planned restart")
	c.Flags().BoolVar(&o.Force, "force", false, "shut down all hosts that respond, despite warnings and failures")
	graceFlag(c, &o.Grace)
	return a.task(c, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		r.before = func() error {
			err := r.FinalBackup(ctx, r.fleet.Config)
			if err != nil && o.Force {
				a.printError(err, codeOK)
				return ctx.Err()
			}
			return err
		}
		r.after = func(directory casefile.Directory) error { return r.AwaitOff(ctx, r.fleet, directory) }
		o.Until = time.Now().Add(time.Duration(downtime))
		return r.PlanPowerOff(ctx, r.fleet, o, r.name)
	})
}

func (a *app) rebootCommand() *cobra.Command {
	var workers bool
	var grace time.Duration
	c := &cobra.Command{
		Use:   "reboot [HOST...]",
		Short: "Reboot hosts one at a time",
		Long: `Reboot each host after the previous one is back. Pods are not moved, and
PodDisruptionBudgets are not checked. Run "kubectl drain" first if you need that.`,
	}
	c.Flags().BoolVar(&workers, "workers", false, "reboot all hosts that run neither etcd nor an API server")
	graceFlag(c, &grace)
	return a.task(c, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		if workers == (len(r.args) > 0) || len(slices.Compact(slices.Sorted(slices.Values(r.args)))) < len(r.args) {
			return plan.Plan{}, usageError{i18n.Errorf("pass either --workers or a list of hosts without duplicates")}
		}
		if workers {
			r.args = slices.DeleteFunc(r.fleet.Config.ClusterHosts(), r.fleet.Config.IsControlPlane)
		}
		return r.PlanReboot(ctx, r.fleet, grace, r.args, r.name)
	})
}

func (a *app) upsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "ups",
		Short: "Monitor a UPS, and shut down and restart the cluster around a power outage",
		Long: `Take a backup when the UPS switches to battery, shut the cluster down before the
battery runs out, and start it when mains power returns. Run this on one host,
preferably outside the cluster (packaging/salvor-ups.service). Setting power.ups in
salvor.yaml selects the UPS and approves these actions.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := a.loadConfig()
			if err = cmp.Or(a.requireFormat("text"), err); err != nil || cfg.Power.UPS == "" {
				return cmp.Or(err, i18n.Errorf("salvor.yaml has no power.ups (docs/POWER.md)"))
			}
			a.surviveHangup()
			return a.workflow().FollowUPS(c.Context(), cfg)
		},
	}
}
