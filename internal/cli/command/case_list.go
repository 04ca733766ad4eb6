package command

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// CaseListDocument lists cases.
type CaseListDocument struct {
	Cases []cases.Line `json:"cases"`
}

// CaseList returns `salvor case list`.
func CaseList(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "cases",
		Short: "List local cases and their mirrors on the hosts",
		Long: `List every case with its state. The list also shows the hosts that still store a
backup that was fetched for a case. Run "salvor case cleanup CASE" to remove it.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			lines, err := cases.List(c.Context(), sess.Workflow())
			if err != nil {
				return err
			}
			if sess.UI.IsJSON() {
				return sess.UI.JSON("Cases", CaseListDocument{lines})
			}
			for _, l := range lines {
				where := l.Where
				if !l.IsLocal && len(l.Mirrors) > 0 {
					where = sess.UI.Sprintf("mirror on %s", strings.Join(l.Mirrors, ", "))
				}
				if hosts := strings.Join(l.Fetched, ", "); hosts != "" && where != "" {
					where = sess.UI.Sprintf("%s, fetched backup on %s", where, hosts)
				} else if hosts != "" {
					where = sess.UI.Sprintf("fetched backup on %s", hosts)
				}
				sess.UI.Printf("%-48s %s %-14s %s\n", l.Name, report.Pad(l.StateText().In(sess.UI.OutputLanguage()), 12), l.Scenario, where)
			}
			return nil
		},
	}
}
