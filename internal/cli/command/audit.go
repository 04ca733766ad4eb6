package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow/readiness"
)

// Audit returns `salvor cluster audit`.
func Audit(sess *session.Session) *cobra.Command {
	var golden, failOn string
	c := &cobra.Command{
		Use:         "audit",
		Short:       "Check how well the cluster is prepared for a disaster",
		Annotations: session.NeedsHostsWith("golden"),
		Long: `Grade backups and their keys, drills, certificates, failure domains, clocks, disk
write caches, the load balancer, images, volumes and API versions, and also healers
and the standby if they are configured. Nothing is changed. The exit code is 3 if
a check reaches the grade in --fail-on. Use -o md or -o html to get a report.`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text", "json", "md", "html"),
	}
	c.Flags().StringVar(&failOn, "fail-on", "warn", "exit with 3 at this grade or worse: unknown, warn or fail")
	c.Flags().StringVar(&golden, "golden", "", "also save the images and binaries of a control plane host in this new `DIR`")
	c.RunE = func(c *cobra.Command, _ []string) error {
		var limit audit.Grade
		if limit.UnmarshalText([]byte(failOn)) != nil || limit.Passed() {
			return exit.Usagef("invalid --fail-on %s: use unknown, warn or fail", failOn)
		}
		return sess.WithFleet(func(fleet *rpc.Fleet) error {
			found, err := readiness.Audit(c.Context(), sess.Workflow(), fleet)
			if err == nil {
				err = showAudit(sess.UI, found)
			}
			if err == nil && golden != "" {
				sess.UI.Noticef("Writing images and binaries to %s …", golden)
				err = readiness.Golden(c.Context(), fleet, golden)
			}
			return exit.IfFindings(found.Grade.Compare(limit) >= 0, err)
		})
	}
	return c
}

func showAudit(ui *console.UI, found audit.Audit) error {
	switch ui.Format {
	case "json":
		return ui.JSON("Audit", found)
	case "text":
		return report.Audit(ui.Out, found, ui.Style())
	}
	return writeRunbook(ui, report.AuditPage(found, ui.Style()))
}
