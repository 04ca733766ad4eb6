package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// request is what a command's planner is given.
type request struct {
	*workflow.Workflow
	fleet *rpc.Fleet
	args  []string
	// name is that of the new case.
	name string
	// files are those that the planner wants on the machines once its plan is agreed to.
	files plan.Rekeying
	// before runs once the plan is agreed to, after once it has passed; both may be nil.
	before func() error
	after  func(casefile.Folder) error
}

// taskFlags are those of every command that makes a plan of its own.
type taskFlags struct {
	approval
	dry bool
}

func (f *taskFlags) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&f.dry, "dry-run", false, "show the plan, and do nothing")
}

type taskPlanner func(context.Context, *request) (plan.Plan, error)

// task makes a command plan, show, ask and carry out.
func (a *app) task(c *cobra.Command, planner taskPlanner) *cobra.Command {
	var f taskFlags
	f.addFlags(c)
	c.Long += "\n\n" + exitCodes
	c.RunE = func(c *cobra.Command, list []string) error { return a.doTask(c.Context(), f, list, planner) }
	return c
}

// withFleet runs a command that writes text or JSON on the machines of salvor.yaml.
func (a *app) withFleet(do func(*rpc.Fleet) error) error {
	return a.withFleetIn([]string{"text", "json"}, do)
}

func (a *app) withFleetIn(formats []string, do func(*rpc.Fleet) error) error {
	if err := a.formats(formats...); err != nil {
		return err
	}
	fleet, err := a.fleet()
	if err != nil {
		return err
	}
	defer fleet.Close()
	return do(fleet)
}

func (a *app) doTask(ctx context.Context, f taskFlags, list []string, planner taskPlanner) error {
	return a.withFleet(func(fleet *rpc.Fleet) error { return a.taskWith(ctx, fleet, f, list, planner) })
}

// taskOn does a task on the machines of another configuration than salvor.yaml.
func (a *app) taskOn(ctx context.Context, cfg cluster.Config, f taskFlags, planner taskPlanner) error {
	fleet, err := a.workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return a.taskWith(ctx, fleet, f, nil, planner)
}

func (a *app) taskWith(ctx context.Context, fleet *rpc.Fleet, f taskFlags, list []string, planner taskPlanner) error {
	if f.given() {
		a.outlive()
	}
	r := &request{Workflow: a.workflow(), fleet: fleet, args: list}
	result, err := a.runCase(ctx, fleet, workflow.Case{
		Plan: func(ctx context.Context, name string) (plan.Plan, error) {
			r.name = name
			return planner(ctx, r)
		},
		DryRun:  f.dry,
		Approve: a.approver(a.textOut(), f.approval),
		Prepare: r.prepare,
	})
	switch {
	case errors.Is(err, plan.ErrNothingToDo):
		a.complain(err, codeOK)
		return nil
	case result.Folder.Dir != "":
		if err == nil && r.after != nil {
			err = r.after(result.Folder)
		}
		return errors.Join(err, a.stayed(result.Folder))
	case err != nil:
		return err
	case a.output == "json":
		return report.JSON(a.out, "Plan", result.Plan)
	}
	return report.Plan(a.out, result.Plan, a.style())
}

// prepare does what the planner has asked for between the approval and the run.
func (r *request) prepare(ctx context.Context) error {
	if err := workflow.Bring(ctx, r.fleet, r.files); err != nil || r.before == nil {
		return err
	}
	return r.before()
}

// table begins one with some columns of the catalogue.
func (a *app) table(columns ...string) (t report.Table) {
	for _, c := range columns {
		t.Head = append(t.Head, a.words("column."+c))
	}
	return t
}

func (a *app) sentences(all []i18n.Text) (out []string) {
	for _, t := range all {
		out = append(out, t.In(a.language()))
	}
	return out
}

// findings is the exit code of a command that has shown some.
func findings(some bool, err error) error {
	if err == nil && some {
		return errFindings
	}
	return err
}

// lines writes sentences that may quote others, each after an empty line.
func (a *app) lines(all ...i18n.Text) (err error) {
	for _, s := range a.sentences(all) {
		err = errors.Join(err, a.say("\n%s\n", cluster.PrintableLine(s)))
	}
	return err
}
