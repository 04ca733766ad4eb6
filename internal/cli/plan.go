package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) planCommand() *cobra.Command {
	var from momentFlags
	var observe observeFlags
	c := &cobra.Command{
		Use:   "plan",
		Short: "Say what recover would do, step by step, and keep it as a case",
		Long: `Plan is the dry run: what it prints is what ` + "`salvor apply CASE`" + ` carries out,
unchanged. It changes nothing but its own case folder; a backup
of the vault from which it would recover is fetched to a member's machine.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	observe.addFlags(c)
	from.addFlags(c)
	a.addAftercare(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		source, err := from.parse(c)
		if err != nil {
			return err
		}
		cfg, err := observe.load(a)
		if err != nil {
			return err
		}
		fleet, err := a.workflow().Fleet(cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		var brought string
		r, err := a.workflow().Recover(c.Context(), fleet, workflow.Recovery{Case: workflow.Case{DryRun: true}, Source: source,
			Diagnosed: func(s workflow.Seen) error { brought = s.Brought; return nil }})
		if err != nil {
			return a.explainNoPlan(err, source)
		}
		p := r.Plan
		if a.output == "json" {
			return report.JSON(a.out, "Plan", p)
		}
		if err := report.Plan(a.out, p, a.style()); err != nil {
			return err
		}
		changed := a.word("Nothing was changed.")
		if brought != "" {
			changed = worded(a.spoken(), "Nothing was changed but that the backup was fetched to %s.", brought)
		}
		return a.say("\n%s To carry it out:\n  salvor apply %s\n", changed, r.Folder.Dir)
	}
	return c
}
