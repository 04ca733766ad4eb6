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
		Short: "Grade how ready the cluster is for its next disaster",
		Long: `Audit looks at backups and their keys, drills, certificates, failure domains, clocks,
write caches, the load balancer, images, volumes and API versions; at healers and a
standby where there are any. It changes nothing, and exits with 3 when a check
reaches --fail-on. -o md and -o html write a page.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	c.Flags().StringVar(&failOn, "fail-on", "warn", "the grade that is a finding: unknown, warn or fail")
	c.Flags().StringVar(&golden, "golden", "", "also write a control plane's images and programs into this new `FOLDER`")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !audit.Grade(failOn).Reaches(audit.Unknown) {
			return usageError{i18n.Errorf("--fail-on %s: use unknown, warn or fail", failOn)}
		}
		return a.withFleetIn([]string{"text", "json", "md", "html"}, func(fleet *rpc.Fleet) error {
			found, err := a.workflow().Audit(c.Context(), fleet)
			if err == nil {
				err = a.showAudit(found)
			}
			if err == nil && golden != "" {
				a.remark("%s", a.words("audit.golden", golden))
				err = workflow.Golden(c.Context(), fleet, golden)
			}
			return findings(found.Grade.Reaches(audit.Grade(failOn)), err)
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
