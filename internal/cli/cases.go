package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

// casesDocument lists cases.
type casesDocument struct {
	Cases []workflow.CaseLine `json:"cases"`
}

func (a *app) casesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "cases",
		Short: "List the cases that are kept here and mirrored on the hosts",
		Long: `Cases lists every case with its state. Where a backup was fetched for a case to
a machine and still lies there, it says so: ` + "`salvor cleanup CASE`" + ` removes it.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.formats("text", "json"); err != nil {
				return err
			}
			lines, err := a.workflow().ListCases(c.Context())
			if err != nil {
				return err
			}
			if a.output == "json" {
				return report.JSON(a.out, "Cases", casesDocument{lines})
			}
			for _, l := range lines {
				where := l.Where
				if on, ok := strings.CutPrefix(where, "mirror on "); ok {
					where = a.word("mirror on ") + on
				}
				if len(l.Fetched) > 0 {
					where += a.word(", a fetched backup on ") + strings.Join(l.Fetched, ", ")
				}
				if err := a.say("%-48s %s %-14s %s\n", l.Name, report.Pad(a.word(l.State), 12), l.Scenario, strings.TrimPrefix(where, ", ")); err != nil {
					return err
				}
			}
			return nil
		},
	}
}
