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
		Short: "Put everything back that a case has set aside",
		Long: `Rollback takes back what a case has done. After a recovery it stops the members, sets
what was built aside (it deletes nothing either), renames the old folders back, and
starts what ran before. A case that has changed the members of a living etcd cannot
be rolled back. Files and certificates that were replaced return. Objects that undelete
has made go, unless somebody has changed them since; the volumes of claims stay.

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
		if err := a.followCase(c.Context(), list[0], k, (*workflow.Workflow).PlanRollback); err != nil {
			return err
		}
		return a.unsaveMoves(list[0])
	}
	return c
}

// planner makes the plan that follows a case.
type planner func(*workflow.Workflow, context.Context, *rpc.Fleet, casefile.Folder, plan.Plan) (plan.Plan, error)

// followCase makes the plan that rolls a case back or cleans up behind it, and carries
// it out.
func (a *app) followCase(ctx context.Context, arg string, k approval, make planner) error {
	if k.given() {
		a.outlive()
	}
	w := a.workflow()
	folder, p, err := w.OpenPlan(arg)
	if err != nil {
		return err
	}
	if p.Undoes != "" {
		return i18n.Errorf("case %s is itself the rollback or clean-up of %s", folder.Name(), p.Undoes)
	}
	fleet, err := w.Fleet(p.Config)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return a.follow(ctx, fleet, folder, folder.Name(), k, func() (plan.Plan, error) { return make(w, ctx, fleet, folder, p) })
}

// follow runs the rollback or the clean-up of a case. The hosts are locked under that case's
// name, so nobody can resume it in the meantime.
func (a *app) follow(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, name string, k approval, planner func() (plan.Plan, error)) error {
	r, err := a.runCase(ctx, fleet, workflow.Case{
		Name:    name,
		Plan:    func(context.Context, string) (plan.Plan, error) { return planner() },
		Approve: a.approver(a.err, k),
		Save:    func(p plan.Plan) (casefile.Folder, error) { return workflow.KeepPlan(folder, p) },
	})
	if err != nil {
		return err
	}
	if a.output == "json" {
		return report.JSON(a.out, "Plan", r.Plan)
	}
	return errors.Join(a.stayed(r.Folder), a.say("Done. The journal is in %s\n", r.Folder.Dir))
}
