package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/advise"
	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/host"
	"github.com/salvor-project/salvor/internal/report"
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
			return advise.With(errors.Join(fmt.Errorf("case %s was begun already", folder.Name()), err), "`salvor resume %s` goes on with it", folder.Dir)
		}
		if p.Undoes != "" {
			return advise.With(fmt.Errorf("case %s is itself the rollback or clean-up of %s", folder.Name(), p.Undoes), "`salvor rollback %s` makes a new plan", p.Undoes)
		}
		fleet, err := a.workflow().Fleet(p.Config)
		if err != nil {
			return err
		}
		defer fleet.Close()
		if err := fleet.Lock(c.Context(), host.NewOwner(folder.Name())); err != nil {
			return err
		}
		if p.Task == "" { // the steps of a task look for themselves
			if err := a.workflow().StillHolds(c.Context(), fleet, folder, p); err != nil {
				return err
			}
		}
		if a.output == "text" {
			if err := report.Plan(a.out, p, a.style()); err != nil {
				return err
			}
		}
		if err := a.workflow().Later(p); err != nil {
			return err
		}
		accepted, err := a.agree(c.Context(), p, k)
		if err != nil {
			return err
		}
		return a.carryOut(c.Context(), fleet, folder, p, accepted)
	}
	return c
}
