package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) auditCommand() *cobra.Command {
	var golden, failOn string
	c := &cobra.Command{
		Use:   "audit",
		Short: "Check how well the cluster is prepared for a disaster",
		Long: `Grade backups and their keys, drills, certificates, failure domains, clocks, disk
write caches, the load balancer, images, volumes and API versions, and also healers
and the standby if they are configured. Nothing is changed. The exit code is 3 if
a check reaches the grade in --fail-on. Use -o md or -o html to get a report.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
	}
	c.Flags().StringVar(&failOn, "fail-on", "warn", "exit with 3 at this grade or worse: unknown, warn or fail")
	c.Flags().StringVar(&golden, "golden", "", "also save the images and binaries of a control plane host in this new `FOLDER`")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !audit.Grade(failOn).AtLeast(audit.Unknown) {
			return usageError{i18n.Errorf("invalid --fail-on %s: use unknown, warn or fail", failOn)}
		}
		return a.withFleetIn([]string{"text", "json", "md", "html"}, func(fleet *rpc.Fleet) error {
			found, err := a.workflow().Audit(c.Context(), fleet)
			if err == nil {
				err = a.showAudit(found)
			}
			if err == nil && golden != "" {
				a.printNotice("%s", a.message("audit.golden", golden))
				err = workflow.Golden(c.Context(), fleet, golden)
			}
			return findingsError(found.Grade.AtLeast(audit.Grade(failOn)), err)
		})
	}
	return c
}

func (a *app) showAudit(found audit.Audit) error {
	switch a.output {
	case "json":
		return report.JSON(a.out, "Audit", found)
	case "text":
		return report.Audit(a.out, found, a.style())
	}
	return a.writePage(report.AuditPage(found, a.style()))
}
