package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// Runbook returns `salvor cluster runbook`.
func Runbook(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "runbook",
		Short: "Generate a disaster recovery runbook for this cluster",
		Long: `Print a runbook with the contacts, the commands for each kind of disaster with this
cluster's names filled in, the hosts, the locations of the keys, and the power-on
order. The output is Markdown, or a printable page with -o html. If salvor.yaml sets
runbook.keep, every backup also stores the runbook on all targets of the vault.`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text", "md", "html"),
		RunE: func(c *cobra.Command, _ []string) error {
			return sess.WithFleet(func(fleet *rpc.Fleet) error {
				book := backups.Runbook(c.Context(), fleet)
				if err := c.Context().Err(); err != nil {
					return err
				}
				return writeRunbook(sess.UI, book.Page(sess.UI.Style()))
			})
		},
	}
}

// writeRunbook writes a page as HTML with -o html, and otherwise as Markdown.
func writeRunbook(ui *console.UI, p report.Page) error {
	if ui.Format == "html" {
		return p.HTML(ui.Out)
	}
	return p.Markdown(ui.Out)
}
