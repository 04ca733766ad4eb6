package cli

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) recoverCommand() *cobra.Command {
	var k approval
	var from recoveryPointFlags
	var observe observeFlags
	c := &cobra.Command{
		Use:   "recover",
		Short: "Diagnose the cluster, repair it after approval, and verify the result",
		Long: `Diagnose the cluster, show a recovery plan, and run it after you approve. Then
verify the result and write a report.

Nothing is deleted: replaced data is moved aside, and "salvor rollback" restores it.
You can interrupt the recovery at any time and continue with "salvor resume". Once
the repair has started, a closed terminal or a broken connection does not stop it.

If the agents ship etcd's WAL, lost data is recovered up to the last second. For a
point-in-time recovery, pass --at, --revision or --before. These restore the whole
cluster, even a healthy one. Use "salvor timeline" to find the recovery point.

If the recovered data is older than what the cluster had, controllers are suspended
until you resume them. See "salvor quarantine --help".

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
	}
	k.addFlags(c)
	k.addKeepPods(c)
	observe.addFlags(c)
	from.addFlags(c)
	a.addPostRestoreFlags(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := a.requireFormat("text", "json"); err != nil {
			return err
		}
		if err := k.validate(); err != nil {
			return err
		}
		source, err := from.parse(c)
		if err != nil {
			return err
		}
		return a.recoverCluster(c.Context(), observe, k, workflow.Recovery{Source: source})
	}
	return c
}

// recoverCluster runs a recovery on the hosts of salvor.yaml.
func (a *app) recoverCluster(ctx context.Context, observe observeFlags, k approval, r workflow.Recovery) error {
	cfg, err := observe.load(a)
	if err != nil {
		return err
	}
	fleet, err := a.workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	r.Prepare = func(context.Context) error { return a.saveMoves(cfg.Moves) }
	if err = a.recoverWith(ctx, fleet, k, r); errors.Is(err, plan.ErrHealthy) { // only salvor.yaml may be out of date
		return cmp.Or(a.saveMoves(cfg.Moves), err)
	}
	return err
}

// recoverWith runs a recovery on a fleet and prints it. The demo calls it too.
func (a *app) recoverWith(ctx context.Context, fleet *rpc.Fleet, k approval, r workflow.Recovery) error {
	if k.preapproved() {
		a.surviveHangup()
	}
	r.Approve, r.Progress = a.approver(a.textOut(), k), a.showProgress
	if a.output == "text" {
		r.Diagnosed = func(s workflow.Observation) error {
			return report.Diagnosis(a.out, a.withFlags(s.Diagnosis), s.Facts, a.style())
		}
	}
	result, err := a.workflow().Recover(ctx, fleet, r)
	var refused *workflow.NoPlanError
	if !errors.As(err, &refused) {
		return errors.Join(a.showResult(result), err)
	}
	if a.output == "json" { // without a plan, the diagnosis is the result
		if err := report.JSON(a.out, "Diagnosis", a.withFlags(refused.Diagnosis)); err != nil {
			return err
		}
	}
	interactive := a.isInteractive() && !k.preapproved() && a.output == "text"
	if interactive && refused.Diagnosis.Scenario == diagnose.CertsExpired && errors.Is(err, plan.ErrRefused) {
		return a.renewCerts(ctx, fleet, refused.CaseDir.Name(), workflow.RenewWithin, k)
	}
	return a.explainNoPlan(err, r.Source)
}
