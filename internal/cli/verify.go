package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// verifyFlags holds the flags of `salvor verify`.
type verifyFlags struct {
	duration, every time.Duration
	canary          bool
	taskFlags
}

func (a *app) verifyCommand() *cobra.Command {
	var f verifyFlags
	c := &cobra.Command{
		Use:   "verify [CASE]",
		Short: "Verify cluster health, or the result of a recovery",
		Long: `Without CASE, compare the running cluster with salvor.yaml: it must have one leader,
all members, equal hashes and no alarms. With CASE, compare it with what the case's plan
expects, store the verdict in the case and update its reports. No host is changed.

With --for, keep checking for that long, including the API, nodes, pods, applications
and everything that diagnose detects. A problem that appears twice in a row is reported,
and sent to the webhook in backup.webhookFile.

With --canary, run a pod on every node that tests a Service, its DNS name and an
Ingress, and restart the components that block it. This is a plan that needs approval.

` + exitCodesHelp,
		Args: usageArgs(cobra.MaximumNArgs(1)),
	}
	c.Flags().DurationVar(&f.duration, "for", 0, "keep checking for this long")
	c.Flags().DurationVar(&f.every, "every", 5*time.Minute, "interval between checks with --for")
	c.Flags().BoolVar(&f.canary, "canary", false, "test networking with a canary pod on every node")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not prompt for approval of --canary")
	c.RunE = func(c *cobra.Command, list []string) error {
		switch {
		case f.duration < 0 || f.every <= 0:
			return usageError{i18n.Errorf("--for and --every must be positive durations, such as 24h")}
		case f.canary && f.duration > 0, len(list) > 0 && (f.canary || f.duration > 0):
			return usageError{i18n.Errorf("CASE, --for and --canary are mutually exclusive")}
		case f.canary:
			return a.runTask(c.Context(), f.taskFlags, nil, planCanary)
		case len(list) > 0:
			return a.verifyCase(c.Context(), list[0])
		}
		return a.withFleet(func(fleet *rpc.Fleet) error { return a.verifyLive(c.Context(), fleet, f) })
	}
	return c
}

func planCanary(ctx context.Context, r *taskRequest) (plan.Plan, error) {
	h, err := r.fleet.API(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	return plan.Canary(r.fleet.Config, h.Name, r.name)
}

func (a *app) verifyCase(ctx context.Context, name string) error {
	if err := a.requireFormat("text", "json"); err != nil {
		return err
	}
	directory, p, err := a.workflow().OpenPlan(name)
	if err != nil {
		return err
	}
	fleet, err := a.workflow().Fleet(p.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	v, err := a.workflow().VerifyCase(ctx, fleet, directory, p, workflow.SteadyTimeout)
	if err != nil {
		return err
	}
	return errors.Join(a.showVerdict(directory, v), a.showRenewalFollowUp(p), workflow.Outcome(directory, p, v))
}

// verifyLive compares the running cluster with the configuration, without a case.
func (a *app) verifyLive(ctx context.Context, fleet *rpc.Fleet, f verifyFlags) (err error) {
	var v casefile.Verdict
	if f.duration == 0 {
		v = workflow.VerifyLive(ctx, fleet)
	} else {
		a.surviveHangup()
		a.printNotice("%s", a.message("verify.baking", f.duration, min(f.every, f.duration/4)))
		v, err = a.workflow().Bake(ctx, fleet, f.duration, min(f.every, f.duration/4))
	}
	switch {
	case err != nil:
	case a.output == "json":
		err = report.JSON(a.out, "Verdict", v)
	default:
		err = report.Verdict(a.out, v, a.style())
	}
	if err == nil && !v.Passed {
		err = i18n.WithHint(workflow.ErrVerdict, "run `salvor diagnose` to find out what is wrong")
	}
	return err
}
