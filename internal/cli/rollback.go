package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) rollbackCommand() *cobra.Command {
	var k approval
	c := &cobra.Command{
		Use:   "rollback CASE",
		Short: "Undo a case and restore what it moved aside",
		Long: `Undo the changes of CASE. After a recovery, this stops the members, moves the new
data dirs aside without deleting them, renames the old ones back, and starts what
was running before. A case that changed the membership of a running etcd cluster
cannot be rolled back.

Replaced files and certificates are restored. Objects that "salvor undelete" created
are deleted, unless they have been modified since. The volumes of PVCs are kept.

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
		if err := a.followUpCase(c.Context(), list[0], k, (*workflow.Workflow).PlanRollback); err != nil {
			return err
		}
		return a.revertMoves(list[0])
	}
	return c
}

// followUpPlanner plans the rollback or the cleanup of a case.
type followUpPlanner func(*workflow.Workflow, context.Context, *rpc.Fleet, casefile.Directory, plan.Plan) (plan.Plan, error)

// followUpCase opens a case, and plans and runs its rollback or cleanup.
func (a *app) followUpCase(ctx context.Context, arg string, k approval, planner followUpPlanner) error {
	if k.preapproved() {
		a.surviveHangup()
	}
	w := a.workflow()
	directory, p, err := w.OpenPlan(arg)
	if err != nil {
		return err
	}
	if p.Undoes != "" {
		return i18n.Errorf("case %s is itself the rollback or cleanup of %s", directory.Name(), p.Undoes)
	}
	fleet, err := w.Fleet(p.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return a.runFollowUp(ctx, fleet, directory, directory.Name(), k, func() (plan.Plan, error) { return planner(w, ctx, fleet, directory, p) })
}

// runFollowUp runs the rollback or the cleanup of a case. The hosts are locked under that case's
// name, so that no other process can resume it in the meantime.
func (a *app) runFollowUp(ctx context.Context, fleet *rpc.Fleet, directory casefile.Directory, name string, k approval, planner func() (plan.Plan, error)) error {
	r, err := a.runCase(ctx, fleet, workflow.Case{
		Name:    name,
		Plan:    func(context.Context, string) (plan.Plan, error) { return planner() },
		Approve: a.approver(a.err, k),
		Save:    func(p plan.Plan) (casefile.Directory, error) { return workflow.SaveFollowUp(directory, p) },
	})
	if err != nil {
		return err
	}
	if a.output == "json" {
		return report.JSON(a.out, "Plan", r.Plan)
	}
	return errors.Join(a.showLeftInPlace(r.CaseDir), a.printf("Done. The journal is in %s\n", r.CaseDir.Dir))
}
