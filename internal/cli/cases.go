package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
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
		Short: "List local cases and their mirrors on the hosts",
		Long: `List every case with its state. The list also shows the hosts that still store a
backup that was fetched for a case. Run "salvor cleanup CASE" to remove it.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.requireFormat("text", "json"); err != nil {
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
				if len(l.Mirrors) > 0 {
					where = a.sprintf("mirror on %s", strings.Join(l.Mirrors, ", "))
				}
				if hosts := strings.Join(l.Fetched, ", "); hosts != "" && where != "" {
					where = a.sprintf("%s, fetched backup on %s", where, hosts)
				} else if hosts != "" {
					where = a.sprintf("fetched backup on %s", hosts)
				}
				if err := a.printf("%-48s %s %-14s %s\n", l.Name, report.Pad(caseStateText(l).In(a.outputLanguage()), 12), l.Scenario, where); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// caseStateText returns the state of a case as a translatable message. For a host that could not
// be queried, the state is an error message.
func caseStateText(l workflow.CaseLine) i18n.Text {
	for _, t := range []i18n.Text{
		i18n.Textf("fetched"), i18n.Textf("seen"), i18n.Textf("planned"), i18n.Textf("interrupted"), i18n.Textf("done"),
		i18n.Textf("not proven"), i18n.Textf("passed"), i18n.Textf("rolled back"), i18n.Textf("unreadable"),
	} {
		if t.String() == l.State {
			return t
		}
	}
	return i18n.Recorded(l.State, i18n.ErrorText(l.Err))
}
