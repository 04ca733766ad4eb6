package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/report"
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
		source, err := from.name(c)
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
		w := a.workflow()
		name, err := workflow.NewCase(fleet)
		if err != nil {
			return err
		}
		s, source, err := w.FetchBackup(c.Context(), fleet, name, w.Look(c.Context(), fleet), source)
		if err != nil {
			return err
		}
		folder, err := w.BeginCase(c.Context(), fleet, name, s)
		if err != nil {
			return err
		}
		p, err := w.Plan(c.Context(), fleet, s, folder.Name(), source)
		if err != nil {
			return a.refusal(err, s.Diagnosis, folder)
		}
		if err := folder.Write(casefile.PlanFile, p); err != nil {
			return err
		}
		if a.output == "json" {
			return report.JSON(a.out, "Plan", p)
		}
		if err := report.Plan(a.out, p, a.style()); err != nil {
			return err
		}
		changed := a.word("Nothing was changed.")
		if s.Brought != "" {
			changed = worded(a.spoken(), "Nothing was changed but that the backup was fetched to %s.", s.Brought)
		}
		return a.say("\n%s To carry it out:\n  salvor apply %s\n", changed, folder.Dir)
	}
	return c
}
