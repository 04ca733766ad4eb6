package caserun

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
)

// Request is the input of a task's planner, and holds the hooks that the planner sets.
type Request struct {
	*workflow.Workflow
	Fleet *rpc.Fleet
	Args  []string
	// CaseName is the name of the new case.
	CaseName string
	// Files are uploaded to the hosts once the plan is approved.
	Files plan.Rekeying
	// BeforeRun runs once the plan is approved, and AfterSuccess once it has succeeded. Both may be nil.
	BeforeRun    func() error
	AfterSuccess func(casefile.Directory) error
}

// TaskFlags holds the flags that all task commands share.
type TaskFlags struct {
	Approval
	DryRun bool
}

// AddFlags adds --yes and --dry-run.
func (f *TaskFlags) AddFlags(c *cobra.Command) {
	c.Flags().BoolVar(&f.Yes, "yes", false, "do not prompt for approval")
	c.Flags().BoolVar(&f.DryRun, "dry-run", false, "show the plan without running it")
}

// Planner makes the plan of a task, while the hosts are locked.
type Planner func(context.Context, *Request) (plan.Plan, error)

// Task makes c a command that plans a task, shows the plan, asks for approval and runs it.
func Task(sess *session.Session, c *cobra.Command, planner Planner) *cobra.Command {
	var f TaskFlags
	f.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error { return RunTask(c.Context(), sess, f, args, planner) }
	return c
}

// RunTask runs a task on the hosts in salvor.yaml. The planner gets args as Request.Args.
func RunTask(ctx context.Context, sess *session.Session, f TaskFlags, args []string, planner Planner) error {
	return sess.WithFleet(func(fleet *rpc.Fleet) error { return runTaskWith(ctx, sess, fleet, f, args, planner) })
}

// RunTaskOn runs a task on the hosts of cfg instead of those in salvor.yaml.
func RunTaskOn(ctx context.Context, sess *session.Session, cfg cluster.Config, f TaskFlags, planner Planner) error {
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return runTaskWith(ctx, sess, fleet, f, nil, planner)
}

func runTaskWith(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, f TaskFlags, args []string, planner Planner) error {
	if f.Preapproved() {
		sess.UI.SurviveHangup()
	}
	r := &Request{Workflow: sess.Workflow(), Fleet: fleet, Args: args}
	result, err := Run(ctx, sess, fleet, workflow.Case{
		Plan: func(ctx context.Context, name string) (plan.Plan, error) {
			r.CaseName = name
			return planner(ctx, r)
		},
		DryRun:  f.DryRun,
		Approve: Approver(sess.UI, TextOut(sess.UI), f.Approval),
		Prepare: r.prepare,
	})
	switch {
	case errors.Is(err, plan.ErrNothingToDo):
		exit.Print(sess.UI, err, exit.OK)
		return nil
	case result.CaseDir.Dir != "": // the plan was approved and saved, so it has started to run
		if err == nil && r.AfterSuccess != nil {
			err = r.AfterSuccess(result.CaseDir)
		}
		return errors.Join(err, ShowLeftInPlace(sess.UI, result.CaseDir))
	case err != nil:
		return err
	case sess.UI.IsJSON():
		return sess.UI.JSON("Plan", result.Plan)
	}
	if !sess.UI.Verbose {
		result.Plan.Case = "" // a dry run saves no case that a rollback could name
	}
	return report.Plan(sess.UI.Out, result.Plan, sess.UI.Style())
}

// prepare uploads the planner's files and calls its hook, after approval and before the run.
func (r *Request) prepare(ctx context.Context) error {
	if err := certificates.UploadKeys(ctx, r.Fleet, r.Files); err != nil || r.BeforeRun == nil {
		return err
	}
	return r.BeforeRun()
}
