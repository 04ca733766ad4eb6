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
		Short: "Renew certificates on all machines at once, also when every one has expired",
		Long: `Renew makes new certificates from the CAs on disk, with the subject, names and usages
of the old ones and new keys, for all that have expired or end soon: files,
kubeconfigs, the kubelets' own. No API has to answer. The old files are set aside, and
only what does not reload by itself is restarted. It shows the plan and asks; it is a
case like any other: resume goes on with it, rollback takes it back. CAs are never
renewed. No data of etcd is touched.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	k.addFlags(c)
	c.Flags().StringVar(&within, "within", within, "renew what ends within this time, too; 0 for only what has expired")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := errors.Join(a.formats("text", "json"), k.check()); err != nil {
			return err
		}
		d, err := timeSpan(within)
		if err != nil {
			return usageError{i18n.Errorf("--within: %w", err)}
		}
		if k.given() {
			a.outlive()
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

// afterRenewal says how people get their new kubeconfig, and workers that were not reached
// their certificates.
func (a *app) afterRenewal(p plan.Plan) error {
	if a.output != "text" || p.Task != plan.TaskCertificates {
		return nil
	}
	var all []i18n.Text
	if line := workflow.KubeconfigLine(p); line != "" {
		all = append(all, i18n.New("certs.kubeconfig", line))
	}
	for _, h := range p.Config.Hosts {
		if line := workflow.FetchLine(p, h.Name); line != "" {
			all = append(all, i18n.New("certs.fetch", h.Name, line))
		}
	}
	for _, text := range all {
		if err := a.say("%s\n", text.In(a.language())); err != nil {
			return err
		}
	}
	return nil
}
