package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) runbookCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "runbook",
		Short: "Write this cluster's own handbook for a disaster",
		Long: `Runbook writes whom to call, the commands for each disaster with this cluster's names
in them, its machines, where its keys lie and the order of power: as Markdown, or with
-o html as a page to print. With runbook.keep in salvor.yaml every backup leaves it on
all targets of the vault.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.withFleetIn([]string{"text", "md", "html"}, func(fleet *rpc.Fleet) error {
				book := workflow.Runbook(c.Context(), fleet)
				if err := c.Context().Err(); err != nil {
					return err
				}
				return a.writePage(book.Page(a.style()))
			})
		},
	}
}

func (a *app) writePage(p report.Page) error {
	if a.output == "html" {
		return p.HTML(a.out)
	}
	return p.Markdown(a.out)
}
