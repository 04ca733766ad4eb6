package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/report"
)

func (a *app) reportCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "report CASE",
		Short: "Print the report of a case (-o text|md|html|json)",
		Args:  usageArgs(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, list []string) error {
			if err := a.requireFormat("text", "md", "html", "json"); err != nil {
				return err
			}
			directory, err := a.workflow().OpenCase(list[0])
			if err != nil {
				return err
			}
			c, err := directory.Load()
			if err != nil {
				return err
			}
			doc := report.Report(c, a.style())
			switch a.output {
			case "json":
				return report.JSON(a.out, "Report", doc)
			case "html":
				return doc.HTML(a.out)
			}
			return doc.Markdown(a.out)
		},
	}
}
