package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// taskRequest is the input of a task's planner, and holds the hooks that the planner sets.
type taskRequest struct {
	*workflow.Workflow
	fleet *rpc.Fleet
	args  []string
	// name is the name of the new case.
	name string
	// files are uploaded to the hosts once the plan is approved.
	files plan.Rekeying
	// before runs once the plan is approved, and after runs once it has succeeded. Both may be nil.
	before func() error
	after  func(casefile.Directory) error
}

// taskFlags holds the flags that all task commands share.
type taskFlags struct {
	approval
	dry bool
}

func (f *taskFlags) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&f.yes, "yes", false, "do not prompt for approval")
	c.Flags().BoolVar(&f.dry, "dry-run", false, "show the plan without running it")
}

type taskPlanner func(context.Context, *taskRequest) (plan.Plan, error)

// task makes c a command that plans a task, shows the plan, asks for approval and runs it.
func (a *app) task(c *cobra.Command, planner taskPlanner) *cobra.Command {
	var f taskFlags
	f.addFlags(c)
	c.Long += "\n\n" + exitCodesHelp
	c.RunE = func(c *cobra.Command, list []string) error { return a.runTask(c.Context(), f, list, planner) }
	return c
}

// withFleet calls do with the hosts in salvor.yaml, for a command that prints text or JSON.
func (a *app) withFleet(do func(*rpc.Fleet) error) error {
	return a.withFleetIn([]string{"text", "json"}, do)
}

func (a *app) withFleetIn(formats []string, do func(*rpc.Fleet) error) error {
	if err := a.requireFormat(formats...); err != nil {
		return err
	}
	fleet, err := a.fleet()
	if err != nil {
		return err
	}
	defer fleet.Close()
	return do(fleet)
}

func (a *app) runTask(ctx context.Context, f taskFlags, list []string, planner taskPlanner) error {
	return a.withFleet(func(fleet *rpc.Fleet) error { return a.runTaskWith(ctx, fleet, f, list, planner) })
}

// runTaskOn runs a task on the hosts of cfg instead of those in salvor.yaml.
func (a *app) runTaskOn(ctx context.Context, cfg cluster.Config, f taskFlags, planner taskPlanner) error {
	fleet, err := a.workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return a.runTaskWith(ctx, fleet, f, nil, planner)
}

func (a *app) runTaskWith(ctx context.Context, fleet *rpc.Fleet, f taskFlags, list []string, planner taskPlanner) error {
	if f.preapproved() {
		a.surviveHangup()
	}
	r := &taskRequest{Workflow: a.workflow(), fleet: fleet, args: list}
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
		a.printError(err, codeOK)
		return nil
	case result.CaseDir.Dir != "":
		if err == nil && r.after != nil {
			err = r.after(result.CaseDir)
		}
		return errors.Join(err, a.showLeftInPlace(result.CaseDir))
	case err != nil:
		return err
	case a.output == "json":
		return report.JSON(a.out, "Plan", result.Plan)
	}
	return report.Plan(a.out, result.Plan, a.style())
}

// prepare uploads the planner's files and calls its hook, after approval and before the run.
func (r *taskRequest) prepare(ctx context.Context) error {
	if err := workflow.UploadKeys(ctx, r.fleet, r.files); err != nil || r.before == nil {
		return err
	}
	return r.before()
}

// table returns an empty table whose headers are the messages "column.NAME".
func (a *app) table(columns ...string) (t report.Table) {
	for _, c := range columns {
		t.Head = append(t.Head, a.message("column."+c))
	}
	return t
}

// findingsError returns err if it is not nil, and otherwise errFindings if found is set.
func findingsError(found bool, err error) error {
	if err == nil && found {
		return errFindings
	}
	return err
}
