package command

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/daemon/ups"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/power"
)

// Power returns `salvor cluster power`.
func Power(sess *session.Session) *cobra.Command {
	c := &cobra.Command{
		Use:         "power",
		Short:       "Shut down, start or reboot the cluster safely, or monitor a UPS",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Shut down and start the cluster in the right order. Pods are not rescheduled: they
stop on their nodes and start there again (docs/guides/power.md).`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(powerOffCommand(sess), rebootCommand(sess), flags.WithLog(sess, upsCommand(sess)), caserun.Task(sess, &cobra.Command{
		Use:   "on",
		Short: "Power on the hosts and start the cluster, until all nodes are Ready",
		Long: `Run hooks.powerOn for the hosts that do not respond, wait for them, and start
whatever is stopped. Nodes that were cordoned before the shutdown stay cordoned.
This also undoes a shutdown that was interrupted.`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		return power.PlanOn(ctx, r.Fleet, r.CaseName)
	}))
	return c
}

func addGraceFlag(c *cobra.Command, grace *time.Duration) {
	c.Flags().DurationVar(grace, "grace", 5*time.Minute, "upper limit on each pod's termination grace period")
}

func powerOffCommand(sess *session.Session) *cobra.Command {
	var o power.StopOptions
	var downtime cluster.Span
	c := &cobra.Command{
		Use:         "off",
		Short:       "Take a backup, then stop the pods, API servers, etcd and hosts",
		Annotations: session.Needs(cluster.FeatureOrderedStop),
		Long: `Shut down the cluster. This is refused if the cluster might not start again: if there
is a critical finding, a host does not respond, or a certificate expires before the
planned restart.`,
		Args: cobra.NoArgs,
	}
	c.Flags().TextVar(&downtime, "for", cluster.Span(7*24*time.Hour), "`DURATION` until the planned restart")
	c.Flags().BoolVar(&o.Force, "force", false, "shut down all hosts that respond, despite warnings and failures")
	addGraceFlag(c, &o.Grace)
	return caserun.Task(sess, c, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		foundWorkers := gather.AddWorkers(ctx, r.Workflow, r.Fleet, r.CaseName) > 0
		if foundWorkers {
			sess.UI.Noticef("The workers that were found will be added to %s, because `salvor cluster power on` cannot find them while the cluster is off.", sess.ConfigFile())
		}
		r.BeforeRun = func() error {
			err := power.FinalBackup(ctx, r.Workflow, r.Fleet.Config)
			if proceeds := err == nil || o.Force; foundWorkers && proceeds && ctx.Err() == nil {
				err = errors.Join(err, config.Update(sess.ConfigFile(), r.Fleet.Config))
			}
			if err != nil && o.Force {
				exit.Print(sess.UI, err, exit.OK)
				return ctx.Err()
			}
			return err
		}
		r.AfterSuccess = func(directory casefile.Directory) error {
			return power.AwaitOff(ctx, r.Workflow.Progress, r.Fleet, directory)
		}
		o.Until = time.Now().Add(time.Duration(downtime))
		return power.PlanOff(ctx, r.Workflow, r.Fleet, o, r.CaseName)
	})
}

func rebootCommand(sess *session.Session) *cobra.Command {
	var workers bool
	var grace time.Duration
	c := &cobra.Command{
		Use:         "reboot [HOST...]",
		Short:       "Reboot hosts one at a time",
		Annotations: session.Needs(cluster.FeatureOrderedStop),
		Long: `Reboot each host after the previous one is back. Pods are not moved, and
PodDisruptionBudgets are not checked. Run "kubectl drain" first if you need that.`,
	}
	c.Flags().BoolVar(&workers, "workers", false, "reboot all hosts that run neither etcd nor an API server")
	addGraceFlag(c, &grace)
	return caserun.Task(sess, c, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		hasDuplicates := len(slices.Compact(slices.Sorted(slices.Values(r.Args)))) < len(r.Args)
		if workers == (len(r.Args) > 0) || hasDuplicates {
			return plan.Plan{}, exit.Usagef("pass either --workers or a list of hosts without duplicates")
		}
		isUnlisted := func(name string) bool { return !slices.Contains(r.Fleet.Config.ClusterHosts(), name) }
		if workers || slices.ContainsFunc(r.Args, isUnlisted) {
			gather.AddWorkers(ctx, r.Workflow, r.Fleet, r.CaseName)
		}
		if workers {
			r.Args = slices.DeleteFunc(r.Fleet.Config.ClusterHosts(), r.Fleet.Config.IsControlPlane)
		}
		return power.PlanReboot(ctx, r.Workflow, r.Fleet, grace, r.Args, r.CaseName)
	})
}

func upsCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "ups",
		Short:       "Monitor a UPS, and shut down and restart the cluster around a power outage",
		Annotations: session.Needs(cluster.FeatureOrderedStop),
		Long: `Take a backup when the UPS switches to battery, shut the cluster down before the
battery runs out, and start it when mains power returns. Run this on one host,
preferably outside the cluster (packaging/salvor-ups.service). Setting power.ups in
salvor.yaml selects the UPS and approves these actions.`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text"),
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := sess.LoadConfig()
			if err != nil || cfg.Power.UPS == "" {
				return cmp.Or(err, i18n.Errorf("salvor.yaml has no power.ups (docs/guides/power.md)"))
			}
			sess.UI.SurviveHangup()
			return ups.Follow(c.Context(), sess.Workflow(), cfg)
		},
	}
}
