package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) cleanupCommand() *cobra.Command {
	var k approval
	c := &cobra.Command{
		Use:   "cleanup CASE",
		Short: "Delete the old data that a verified case has moved aside",
		Long: `Delete what CASE has moved aside. No other command deletes this data, and the case
cannot be rolled back afterwards, so take a backup first. The case must have passed
verification. If the case never ran, for example because its plan was declined,
only the backup that was fetched for it is removed.

` + exitCodesHelp,
		Args: usageArgs(cobra.ExactArgs(1)),
	}
	k.addFlags(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.requireFormat("text", "json"); err != nil {
			return err
		}
		if err := k.validate(); err != nil {
			return err
		}
		if idle, ok, err := a.workflow().OpenUnstarted(list[0]); ok {
			return a.cleanUpIdleCase(c.Context(), idle, k)
		} else if err != nil {
			return err
		}
		if err := a.followUpCase(c.Context(), list[0], k, (*workflow.Workflow).PlanCleanup); err != nil {
			return err
		}
		return a.removeBinaries(c.Context())
	}
	return c
}

// cleanUpIdleCase removes the backup that was fetched for a case that never ran.
func (a *app) cleanUpIdleCase(ctx context.Context, c workflow.UnstartedCase, k approval) error {
	w := a.workflow()
	fleet, err := w.Fleet(c.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return a.runFollowUp(ctx, fleet, c.Directory, c.Name(), k, func() (plan.Plan, error) { return w.PlanForget(ctx, fleet, c) })
}
