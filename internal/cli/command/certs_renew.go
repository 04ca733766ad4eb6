package command

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/humantime"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

func renewCommand(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	within := "30d"
	c := &cobra.Command{
		Use:   "renew",
		Short: "Renew certificates on all hosts, even if they have all expired",
		Long: `Renew every certificate that has expired or expires soon, including kubeconfigs and
kubelet certificates. The new certificates are signed by the CAs on disk. They have
new keys, and the same subjects, names and usages as the old ones. No API server is
needed. CAs are never renewed, and etcd's data is not touched.

The old files are moved aside, and only components that do not reload certificates
are restarted. The plan is shown for approval and saved as a case, so
"salvor case resume" and "salvor case rollback" work on it.

k3s issues its own certificates, so its servers and agents are restarted: the
servers one at a time if they have a quorum, and otherwise all at once.`,
		Args: cobra.NoArgs,
	}
	approval.AddFlags(c)
	c.Flags().StringVar(&within, "within", within, "also renew certificates that expire within this `DURATION`; 0 renews only expired ones")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := approval.Begin(sess.UI); err != nil {
			return err
		}
		d, err := humantime.ParseDuration(within)
		if err != nil {
			return exit.Usagef("--within: %w", err)
		}
		return sess.WithFleet(func(fleet *rpc.Fleet) error {
			_, err := renewCertificates(c.Context(), sess, fleet, "", d, caserun.Approver(sess.UI, sess.UI.Err, approval))
			return err
		})
	}
	return c
}

// renewCertificates runs a renewal as a case. name is set if a recovery has opened the case.
func renewCertificates(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, name string, within time.Duration, approve workflow.Approver) (workflow.Result, error) {
	return caserun.Run(ctx, sess, fleet, workflow.Case{
		Name: name,
		Plan: func(ctx context.Context, name string) (plan.Plan, error) {
			gather.AddWorkers(ctx, sess.Workflow(), fleet, name)
			return certificates.PlanRenewal(ctx, sess.Workflow(), fleet, within, "", name)
		},
		Approve: approve,
	})
}
