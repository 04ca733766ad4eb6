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
		Short: "Generate a disaster recovery runbook for this cluster",
		Long: `Print a runbook with the contacts, the commands for each kind of disaster with this
cluster's names filled in, the hosts, the locations of the keys, and the power-on
order. The output is Markdown, or a printable page with -o html. If salvor.yaml sets
runbook.keep, every backup also stores the runbook on all targets of the vault.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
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
