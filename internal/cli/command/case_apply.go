package command

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// CaseApply returns `salvor case apply`.
func CaseApply(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	c := &cobra.Command{
		Use:   "apply CASE",
		Short: "Run a saved plan, unless the cluster has changed",
		Long: `Run the plan that "salvor case plan" saved in CASE. The cluster is observed again
first. If the plan no longer matches it, nothing is changed and the exit code is 12.`,
		Args: cobra.ExactArgs(1),
	}
	approval.AddFlags(c)
	approval.AddKeepPods(c)
	approval.AddRestoreCA(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := approval.Begin(sess.UI); err != nil {
			return err
		}
		directory, p, fleet, err := cases.OpenLatest(c.Context(), sess.Workflow(), args[0])
		if err != nil {
			return err
		}
		defer fleet.Close()
		if entries, err := casefile.ReadJournal(directory.Path(casefile.JournalFile)); err != nil || casefile.Begun(entries) {
			return i18n.WithHint(errors.Join(i18n.Errorf("case %s has already been started", directory.Name()), err), "run `salvor case resume %s` to continue it", cmdline.QuoteShell(directory.Dir))
		}
		if p.Undoes != "" {
			return i18n.WithHint(i18n.Errorf("case %s is itself the rollback or cleanup of %s", directory.Name(), p.Undoes), "run `salvor case rollback %s` to make a new plan", p.Undoes)
		}
		loss := p.Loss // grows while the cluster serves
		r, err := caserun.Run(c.Context(), sess, fleet, workflow.Case{
			Name: directory.Name(),
			Plan: func(ctx context.Context, _ string) (plan.Plan, error) {
				if !p.Task.IsIncident() { // a task's steps check the hosts themselves
					return p, cases.CheckDeferred(p)
				}
				if err := gather.FetchAgain(ctx, sess.Workflow(), fleet, directory, p); err != nil {
					return p, err
				}
				now, err := gather.Recheck(ctx, sess.Workflow(), fleet, directory, p, false)
				loss = p.CurrentLoss(now.Diagnosis)
				return p, cmp.Or(err, cases.CheckDeferred(p))
			},
			Approve: func(ctx context.Context, p plan.Plan) (string, error) {
				p.Loss = loss
				return caserun.Approver(sess.UI, caserun.TextOut(sess.UI), approval)(ctx, p)
			},
			Prepare: func(context.Context) error { return sess.SaveCaseMoves(p, p.Config.Moves) },
			Save:    func(plan.Plan) (casefile.Directory, error) { return directory, nil },
		})
		showRewound(c.Context(), sess, fleet, r)
		return err
	}
	return c
}
