package command

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// CaseRollback returns `salvor case rollback`.
func CaseRollback(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	c := &cobra.Command{
		Use:   "rollback CASE",
		Short: "Undo a case and restore what it moved aside",
		Long: `Undo the changes of CASE. After a recovery, this stops the members, moves the new
data dirs aside without deleting them, renames the old ones back, and starts what
was running before. A case that changed the membership of a running etcd cluster
cannot be rolled back. Nor can one that a later case has superseded, or whose data
was since replaced.

Replaced files and certificates are restored. Objects that "salvor undelete" created
are deleted, unless they have been modified since. The volumes of PVCs are kept.`,
		Args: cobra.ExactArgs(1),
	}
	approval.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := approval.Begin(sess.UI); err != nil {
			return err
		}
		if err := followUpCase(c.Context(), sess, args[0], approval, cases.PlanRollback); err != nil {
			return err
		}
		return revertConfig(c.Context(), sess, args[0])
	}
	return c
}

// followUpPlanner plans the rollback or the cleanup of a case.
type followUpPlanner func(context.Context, *workflow.Workflow, *rpc.Fleet, casefile.Directory, plan.Plan) (cases.FollowUp, error)

// rollBackQuietly undoes a case for another command, which prints its own result.
func rollBackQuietly(ctx context.Context, sess *session.Session, caseName string, approval caserun.Approval) error {
	return withCase(ctx, sess, caseName, func(fleet *rpc.Fleet, directory casefile.Directory, p plan.Plan) error {
		_, err := applyFollowUp(ctx, sess, fleet, directory, approval, func() (cases.FollowUp, error) { return cases.PlanRollback(ctx, sess.Workflow(), fleet, directory, p) })
		return err
	})
}

// followUpCase opens a case, and plans and runs its rollback or cleanup.
func followUpCase(ctx context.Context, sess *session.Session, caseName string, approval caserun.Approval, planner followUpPlanner) error {
	return withCase(ctx, sess, caseName, func(fleet *rpc.Fleet, directory casefile.Directory, p plan.Plan) error {
		return runFollowUp(ctx, sess, fleet, directory, approval, func() (cases.FollowUp, error) { return planner(ctx, sess.Workflow(), fleet, directory, p) })
	})
}

// withCase opens a case that can be followed up, and connects to its hosts.
func withCase(ctx context.Context, sess *session.Session, caseName string, use func(*rpc.Fleet, casefile.Directory, plan.Plan) error) error {
	directory, p, fleet, err := cases.OpenLatest(ctx, sess.Workflow(), caseName)
	if err != nil {
		return err
	}
	defer fleet.Close()
	if p.Undoes != "" {
		return i18n.Errorf("case %s is itself the rollback or cleanup of %s", directory.Name(), p.Undoes)
	}
	return use(fleet, directory, p)
}

// applyFollowUp runs the rollback or the cleanup of a case. The hosts are locked under that case's
// name, so that no other process can resume it in the meantime.
func applyFollowUp(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, directory casefile.Directory, approval caserun.Approval, planner func() (cases.FollowUp, error)) (workflow.Result, error) {
	var planned cases.FollowUp
	return caserun.Run(ctx, sess, fleet, workflow.Case{
		Name: directory.Name(),
		Plan: func(context.Context, string) (_ plan.Plan, err error) {
			planned, err = planner()
			return planned.Plan, err
		},
		Approve: caserun.Approver(sess.UI, sess.UI.Err, approval),
		Save:    func(plan.Plan) (casefile.Directory, error) { return cases.SaveFollowUp(directory, planned) },
	})
}

// runFollowUp is applyFollowUp for a command that ends with it.
func runFollowUp(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, directory casefile.Directory, approval caserun.Approval, planner func() (cases.FollowUp, error)) error {
	r, err := applyFollowUp(ctx, sess, fleet, directory, approval, planner)
	if err != nil {
		return err
	}
	if sess.UI.IsJSON() {
		return sess.UI.JSON("Plan", r.Plan)
	}
	return cmp.Or(caserun.ShowLeftInPlace(sess.UI, r.CaseDir), sess.UI.Printf("Done. The journal is in %s\n", r.CaseDir.Dir))
}

// revertConfig restores the old addresses or agent settings in salvor.yaml after the rollback of a case.
func revertConfig(ctx context.Context, sess *session.Session, caseName string) error {
	_, p, err := cases.OpenPlan(sess.Workflow(), caseName)
	if err != nil {
		return err
	}
	return cmp.Or(sess.SaveCaseMoves(p, p.Config.Moves.Reverse()), afterProtectRollback(ctx, sess, p))
}
