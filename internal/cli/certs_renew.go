package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/host"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/report"
	"github.com/salvor-project/salvor/internal/say"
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
			return usageError{fmt.Errorf("--within: %w", err)}
		}
		if k.given() {
			a.outlive()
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
		if err := fleet.Lock(c.Context(), host.NewOwner(name)); err != nil {
			return err
		}
		return a.renewCerts(c.Context(), fleet, name, d, k)
	}
	return c
}

// renewCerts looks, decides, asks and renews. A recovery may have opened the case.
func (a *app) renewCerts(ctx context.Context, fleet *remote.Fleet, name string, within time.Duration, k approval) error {
	p, err := a.workflow().PlanRenewal(ctx, fleet, within, name)
	if err != nil {
		return err
	}
	if err := report.Plan(a.err, p, a.style()); err != nil {
		return err
	}
	accepted, err := a.agree(ctx, p, k)
	if err != nil {
		return err
	}
	folder, err := casefile.Open(filepath.Join(a.cases, name))
	if err != nil {
		folder, err = casefile.Create(a.cases, name)
	}
	if err != nil {
		return err
	}
	if err := folder.Write(casefile.PlanFile, p); err != nil {
		return err
	}
	return a.carryOut(ctx, fleet, folder, p, accepted)
}

// afterRenewal says how people get their new kubeconfig, and workers that were not reached
// their certificates.
func (a *app) afterRenewal(p plan.Plan) error {
	if a.output != "text" || p.Task != plan.TaskCertificates {
		return nil
	}
	var all []say.Text
	if line := workflow.KubeconfigLine(p); line != "" {
		all = append(all, say.New("certs.kubeconfig", line))
	}
	for _, h := range p.Config.Hosts {
		if line := workflow.FetchLine(p, h.Name); line != "" {
			all = append(all, say.New("certs.fetch", h.Name, line))
		}
	}
	for _, text := range all {
		if err := a.say("%s\n", text.In(a.language())); err != nil {
			return err
		}
	}
	return nil
}
