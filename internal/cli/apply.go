package cli

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) applyCommand() *cobra.Command {
	var k approval
	c := &cobra.Command{
		Use:   "apply CASE",
		Short: "Carry out a plan that was made before, if it still holds",
		Long: `Apply looks again first. If what is there is no longer what the plan answers,
it does nothing and exits with 12.

` + exitCodes,
		Args: args(cobra.ExactArgs(1)),
	}
	k.addFlags(c)
	k.addKeepPods(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		if err := k.check(); err != nil {
			return err
		}
		if k.given() {
			a.outlive()
		}
		folder, p, err := a.workflow().OpenPlan(list[0])
		if err != nil {
			return err
		}
		if entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile)); err != nil || casefile.Begun(entries) {
			return i18n.WithHint(errors.Join(i18n.Errorf("case %s was begun already", folder.Name()), err), "`salvor resume %s` goes on with it", folder.Dir)
		}
		if p.Undoes != "" {
			return i18n.WithHint(i18n.Errorf("case %s is itself the rollback or clean-up of %s", folder.Name(), p.Undoes), "`salvor rollback %s` makes a new plan", p.Undoes)
		}
		fleet, err := a.workflow().Fleet(p.Config)
		if err != nil {
			return err
		}
		defer fleet.Close()
		_, err = a.runCase(c.Context(), fleet, workflow.Case{
			Name: folder.Name(),
			Plan: func(ctx context.Context, _ string) (plan.Plan, error) {
				if p.Task != "" { // its steps check the hosts themselves
					return p, a.workflow().Later(p)
				}
				return p, cmp.Or(a.workflow().StillHolds(ctx, fleet, folder, p), a.workflow().Later(p))
			},
			Approve: a.approver(a.textOut(), k),
			Prepare: func(context.Context) error { return a.saveCaseMoves(p, p.Config.Moves) },
			Save:    func(plan.Plan) (casefile.Folder, error) { return folder, nil },
		})
		return err
	}
	return c
}
