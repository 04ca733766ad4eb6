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

// verifyFlags are those of verify.
type verifyFlags struct {
	long, every time.Duration
	canary      bool
	taskFlags
}

func (a *app) verifyCommand() *cobra.Command {
	var f verifyFlags
	c := &cobra.Command{
		Use:   "verify [CASE]",
		Short: "Hold a cluster against what it should be, or a case against what its plan expects",
		Long: `Verify observes anew. With a case it stores the verdict there and renews its
reports; without one it holds the living cluster against salvor.yaml: one
leader, all members, equal hashes, no alarm. It changes nothing on any host.

--for 24h keeps looking, also at API, nodes, pods, applications and all that diagnose
finds. What is wrong twice in a row is told, also to backup.webhookFile.

--canary is a plan, shown and asked for: a pod on every node tries a Service, its DNS
name and an Ingress, and what is in its way is restarted.

` + exitCodes,
		Args: args(cobra.MaximumNArgs(1)),
	}
	c.Flags().DurationVar(&f.long, "for", 0, "keep looking for so long")
	c.Flags().DurationVar(&f.every, "every", 5*time.Minute, "the pause between two looks of --for")
	c.Flags().BoolVar(&f.canary, "canary", false, "send a canary over all nodes")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask before --canary")
	c.RunE = func(c *cobra.Command, list []string) error {
		switch {
		case f.long < 0 || f.every <= 0:
			return usageError{i18n.Errorf("--for and --every take a time above 0, such as 24h")}
		case f.canary && f.long > 0, len(list) > 0 && (f.canary || f.long > 0):
			return usageError{i18n.Errorf("give only one of CASE, --for and --canary")}
		case f.canary:
			return a.doTask(c.Context(), f.taskFlags, nil, planCanary)
		case len(list) > 0:
			return a.verifyCase(c.Context(), list[0])
		}
		return a.withFleet(func(fleet *rpc.Fleet) error { return a.verifyLiving(c.Context(), fleet, f) })
	}
	return c
}

func planCanary(ctx context.Context, r *request) (plan.Plan, error) {
	h, err := r.fleet.API(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	return plan.Canary(r.fleet.Config, h.Name, r.name)
}

func (a *app) verifyCase(ctx context.Context, name string) error {
	if err := a.formats("text", "json"); err != nil {
		return err
	}
	folder, p, err := a.workflow().OpenPlan(name)
	if err != nil {
		return err
	}
	fleet, err := a.workflow().Fleet(p.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	v, err := a.workflow().Judge(ctx, fleet, folder, p, workflow.Steady)
	if err != nil {
		return err
	}
	return errors.Join(a.showVerdict(folder, v), a.afterRenewal(p), workflow.Outcome(folder, p, v))
}

// verifyLiving holds the cluster against the configuration alone.
func (a *app) verifyLiving(ctx context.Context, fleet *rpc.Fleet, f verifyFlags) (err error) {
	var v casefile.Verdict
	if f.long == 0 {
		v = workflow.VerifyLiving(ctx, fleet)
	} else {
		a.outlive()
		a.remark("%s", a.words("verify.baking", f.long, min(f.every, f.long/4)))
		v, err = a.workflow().Bake(ctx, fleet, f.long, min(f.every, f.long/4))
	}
	switch {
	case err != nil:
	case a.output == "json":
		err = report.JSON(a.out, "Verdict", v)
	default:
		err = report.Verdict(a.out, v, a.style())
	}
	if err == nil && !v.Passed {
		err = i18n.WithHint(workflow.ErrVerdict, "`salvor diagnose` says what is wrong")
	}
	return err
}
