package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) certsRenewCommand() *cobra.Command {
	var k approval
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
"salvor resume" and "salvor rollback" work on it.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
	}
	k.addFlags(c)
	c.Flags().StringVar(&within, "within", within, "also renew certificates that expire within this duration; 0 renews only expired ones")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := errors.Join(a.requireFormat("text", "json"), k.validate()); err != nil {
			return err
		}
		d, err := parseDuration(within)
		if err != nil {
			return usageError{i18n.Errorf("--within: %w", err)}
		}
		if k.preapproved() {
			a.surviveHangup()
		}
		fleet, err := a.fleet()
		if err != nil {
			return err
		}
		defer fleet.Close()
		return a.renewCerts(c.Context(), fleet, "", d, k)
	}
	return c
}

// renewCerts runs a renewal as a case. name is set if a recovery has opened the case.
func (a *app) renewCerts(ctx context.Context, fleet *rpc.Fleet, name string, within time.Duration, k approval) error {
	_, err := a.runCase(ctx, fleet, workflow.Case{
		Name: name,
		Plan: func(ctx context.Context, name string) (plan.Plan, error) {
			return a.workflow().PlanRenewal(ctx, fleet, within, name)
		},
		Approve: a.approver(a.err, k),
	})
	return err
}

// showRenewalFollowUp prints how to get the new kubeconfig, and how to deliver certificates to
// workers that could not be reached.
func (a *app) showRenewalFollowUp(p plan.Plan) error {
	if a.output != "text" || p.Task != plan.TaskCertificates {
		return nil
	}
	var all []i18n.Text
	if line := workflow.KubeconfigCommand(p); line != "" {
		all = append(all, i18n.New("certs.kubeconfig", line))
	}
	for _, h := range p.Config.Hosts {
		if line := workflow.FetchCertificateCommand(p, h.Name); line != "" {
			all = append(all, i18n.New("certs.fetch", h.Name, line))
		}
	}
	for _, text := range all {
		if err := a.printf("%s\n", text.In(a.language())); err != nil {
			return err
		}
	}
	return nil
}
