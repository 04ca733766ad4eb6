package command

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/health"
)

// verifyOptions holds the flags of `salvor cluster verify`.
type verifyOptions struct {
	duration, every time.Duration
	canary          bool
	caserun.TaskFlags
}

// Verify returns `salvor cluster verify`.
func Verify(sess *session.Session) *cobra.Command {
	var opts verifyOptions
	c := &cobra.Command{
		Use:         "verify [CASE]",
		Short:       "Verify cluster health, or the result of a recovery",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Without CASE, compare the running cluster with salvor.yaml: it must have one leader,
all members, equal hashes and no alarms. With CASE, compare it with what the case's plan
expects, store the verdict in the case and update its reports. No host is changed.

With --for, keep checking for that long, including the API, nodes, pods, applications
and everything that diagnose detects. A problem that appears twice in a row is reported,
and sent to the webhook in backup.webhookFile.

With --canary, run a pod on every node that tests a Service, its DNS name and an
Ingress, and restart the components that block it. This is a plan that needs approval.`,
		Args: cobra.MaximumNArgs(1),
	}
	c.Flags().DurationVar(&opts.duration, "for", 0, "keep checking for this long")
	c.Flags().DurationVar(&opts.every, "every", 5*time.Minute, "interval between checks with --for")
	c.Flags().BoolVar(&opts.canary, "canary", false, "test networking with a canary pod on every node")
	c.Flags().BoolVar(&opts.Yes, "yes", false, "do not prompt for approval of --canary")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch {
		case opts.duration < 0 || opts.every <= 0:
			return exit.Usagef("--for and --every must be positive durations, such as 24h")
		case opts.canary && opts.duration > 0, len(args) > 0 && (opts.canary || opts.duration > 0):
			return exit.Usagef("CASE, --for and --canary are mutually exclusive")
		case opts.canary:
			return caserun.RunTask(c.Context(), sess, opts.TaskFlags, nil, planCanary)
		case len(args) > 0:
			return verifyCase(c.Context(), sess, args[0])
		}
		return sess.WithFleet(func(fleet *rpc.Fleet) error { return verifyLive(c.Context(), sess, fleet, opts) })
	}
	return c
}

func planCanary(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
	h, err := r.Fleet.API(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	return plan.Canary(r.Fleet.Config, h.Name, r.CaseName)
}

func verifyCase(ctx context.Context, sess *session.Session, name string) error {
	directory, p, fleet, err := cases.OpenLatest(ctx, sess.Workflow(), name)
	if err != nil {
		return err
	}
	defer fleet.Close()
	if err := cases.CheckVerifiable(ctx, sess.Workflow(), fleet, directory, p); err != nil {
		return err
	}
	v, err := sess.Workflow().VerifyCase(ctx, fleet, directory, p, workflow.SteadyTimeout)
	if err != nil {
		return err
	}
	return errors.Join(caserun.ShowVerdict(sess.UI, directory, v), caserun.ShowRenewalFollowUp(sess.UI, p), workflow.Outcome(directory, p, v))
}

// verifyLive compares the running cluster with the configuration, without a case.
func verifyLive(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, opts verifyOptions) (err error) {
	var v casefile.Verdict
	if opts.duration == 0 {
		v = health.Verify(ctx, fleet)
	} else {
		sess.UI.SurviveHangup()
		interval := min(opts.every, opts.duration/4) // check at least four times
		sess.UI.Noticef("Monitoring for %s, every %s. Only changes are shown.", opts.duration, interval)
		v, err = health.Bake(ctx, sess.Workflow(), fleet, opts.duration, interval)
	}
	switch {
	case err != nil:
		return err
	case sess.UI.IsJSON():
		err = sess.UI.JSON("Verdict", v)
	default:
		err = report.Verdict(sess.UI.Out, v, sess.UI.Style())
	}
	if err == nil && !v.Passed {
		err = i18n.WithHint(workflow.ErrVerdict, "run `salvor diagnose` to find out what is wrong")
	}
	return err
}
