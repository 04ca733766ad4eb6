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
		Short: "Delete what a finished case has set aside, after a passed verdict",
		Long: `Cleanup is the only command that deletes what a case has kept. It refuses a case
without a passed verdict, and after it there is no way back: make a backup first. Of a
case that has done nothing, such as one that was declined, it removes the backup that
was fetched for it.

` + exitCodes,
		Args: args(cobra.ExactArgs(1)),
	}
	k.addFlags(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		if err := k.check(); err != nil {
			return err
		}
		if idle, ok, err := a.workflow().IdleCase(list[0]); ok {
			return a.forget(c.Context(), idle, k)
		} else if err != nil {
			return err
		}
		if err := a.followCase(c.Context(), list[0], k, (*workflow.Workflow).PlanCleanup); err != nil {
			return err
		}
		return a.removeBinaries(c.Context())
	}
	return c
}

// forget removes what was fetched for a case that has done nothing.
func (a *app) forget(ctx context.Context, c workflow.Idle, k approval) error {
	w := a.workflow()
	fleet, err := w.Fleet(c.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return a.follow(ctx, fleet, c.Folder, c.Name(), k, func() (plan.Plan, error) { return w.PlanForget(ctx, fleet, c) })
}
