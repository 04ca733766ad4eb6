package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// CaseReport returns `salvor case report`.
func CaseReport(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "report CASE",
		Short:   "Print the report of a case (-o text|md|html|json)",
		Args:    cobra.ExactArgs(1),
		PreRunE: sess.Formats("text", "md", "html", "json"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cases.Fetch(cmd.Context(), sess.Workflow(), args[0]); err != nil {
				return err
			}
			directory, err := cases.Open(sess.Workflow(), args[0])
			if err != nil {
				return err
			}
			doc, err := report.Load(directory, sess.UI.Style())
			if err != nil {
				return err
			}
			switch sess.UI.Format {
			case "json":
				return sess.UI.JSON("Report", doc)
			case "html":
				return doc.HTML(sess.UI.Out)
			}
			return doc.Markdown(sess.UI.Out)
		},
	}
}
