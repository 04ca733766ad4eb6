package command

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// CaseCleanup returns `salvor case cleanup`.
func CaseCleanup(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	c := &cobra.Command{
		Use:   "cleanup CASE",
		Short: "Delete the old data that a verified case has moved aside",
		Long: `Delete what CASE has moved aside. No other command deletes this data, and the case
cannot be rolled back afterwards, so take a backup first. The case must have passed
verification. If the cluster has gone on without the case, the cluster must pass it.
If the case never ran, for example because its plan was declined, only the backup that
was fetched for it is removed.

If the case has lost or rewound writes, the old data may have their only copy. You must
then accept the case's loss again: --yes does not approve it.`,
		Args: cobra.ExactArgs(1),
	}
	approval.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := approval.Begin(sess.UI); err != nil {
			return err
		}
		if err := cases.Fetch(c.Context(), sess.Workflow(), args[0]); err != nil {
			return err
		}
		unstarted, ok, err := cases.OpenUnstarted(sess.Workflow(), args[0])
		if ok {
			return cleanUpUnstarted(c.Context(), sess, unstarted, approval)
		} else if err != nil {
			return err
		}
		if err := followUpCase(c.Context(), sess, args[0], approval, cases.PlanCleanup); err != nil {
			return err
		}
		return sess.RemoveBinaries(c.Context())
	}
	return c
}

// cleanUpUnstarted removes the backup that was fetched for a case that never ran.
func cleanUpUnstarted(ctx context.Context, sess *session.Session, c cases.Unstarted, approval caserun.Approval) error {
	w := sess.Workflow()
	fleet, err := w.Fleet(c.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return runFollowUp(ctx, sess, fleet, c.Directory, approval, func() (cases.FollowUp, error) {
		p, err := cases.PlanForget(ctx, w.Progress, fleet, c)
		return cases.FollowUp{Plan: p}, err
	})
}
