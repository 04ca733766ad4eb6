package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

// kept is what could be seen, in a case folder.
type kept struct {
	// Case is the case's name, Dir its folder.
	Case string `json:"case"`
	Dir  string `json:"dir"`
	// Pack is one file (a gzipped tar) with facts, diagnosis, report, evidence and
	// SHA256SUMS; `salvor diagnose --from` reads it.
	Pack string `json:"pack"`
}

func (a *app) evidenceCommand() *cobra.Command {
	var out string
	c := &cobra.Command{
		Use:   "evidence",
		Short: "Preserve what can be seen now in a case folder, and change nothing",
		Long: "Evidence stores facts, diagnosis, logs, manifests, unit files, certificates, listings with digests and\n" +
			"kernel messages in a case folder, and packs them into one file. Keys, tokens and passwords are cut out\n" +
			"on the machine that they are on. Recover does it first, always.\n\n" + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.formats("text", "json"); err != nil {
				return err
			}
			fleet, err := a.fleet()
			if err != nil {
				return err
			}
			defer fleet.Close()
			name, err := workflow.NewCase(fleet)
			if err != nil {
				return err
			}
			folder, err := a.workflow().BeginCase(c.Context(), fleet, name, workflow.Observe(c.Context(), fleet, workflow.DefaultBudget, observe.HashSmall))
			if err != nil {
				return err
			}
			if err := a.workflow().WriteReports(folder); err != nil {
				return err
			}
			if out == "" {
				out = folder.Path(workflow.EvidencePack)
			}
			if err := workflow.Pack(folder, out); err != nil {
				return err
			}
			if a.output == "json" {
				return report.JSON(a.out, "Evidence", kept{folder.Name(), folder.Dir, out})
			}
			return a.say("%s\n%s\n", folder.Dir, out)
		},
	}
	c.Flags().StringVar(&out, "out", "", "write the pack here (default: evidence.tgz in the case folder)")
	return c
}
