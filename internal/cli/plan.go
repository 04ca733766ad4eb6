package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) planCommand() *cobra.Command {
	var from recoveryPointFlags
	var observe observeFlags
	c := &cobra.Command{
		Use:   "plan",
		Short: "Show what recover would do, and save the plan as a case",
		Long: `Do a dry run of "salvor recover". "salvor apply CASE" runs exactly the plan that is
printed. The cluster is not changed. Only the case directory is written and, if the
plan uses a backup from the vault, that backup is fetched to a member's host.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
	}
	observe.addFlags(c)
	from.addFlags(c)
	a.addPostRestoreFlags(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := a.requireFormat("text", "json"); err != nil {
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
		var fetchedTo string
		r, err := a.workflow().Recover(c.Context(), fleet, workflow.Recovery{Case: workflow.Case{DryRun: true}, Source: source,
			Diagnosed: func(s workflow.Observation) error { fetchedTo = s.StagedAt; return nil }})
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
		changed := a.sprintf("Nothing was changed.")
		if fetchedTo != "" {
			changed = a.sprintf("Nothing was changed, except that the backup was fetched to %s.", fetchedTo)
		}
		return a.printf("\n%s To run this plan:\n  salvor apply %s\n", changed, r.CaseDir.Dir)
	}
	return c
}
