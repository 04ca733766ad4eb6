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
	var from momentFlags
	var observe observeFlags
	c := &cobra.Command{
		Use:   "recover",
		Short: "Diagnose, plan, ask, repair, prove and report: the command for three in the morning",
		Long: `Recover looks, says what it found and what it would do, asks, and does it.
Nothing is deleted: whatever is replaced is set aside, and ` + "`salvor rollback`" + `
puts it back. It may be interrupted at any moment; ` + "`salvor resume`" + ` goes on. A
closed terminal or a broken connection does not stop it once it repairs.

Where the agents ship etcd's log, lost data comes back up to its last second.
--at, --revision and --before put the whole cluster back to an earlier moment,
also one that is healthy; ` + "`salvor timeline`" + ` finds the moment.

Older data than the cluster had comes back in quarantine: ` + "`salvor quarantine --help`" + `.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	k.addFlags(c)
	k.addKeepPods(c)
	observe.addFlags(c)
	from.addFlags(c)
	a.addAftercare(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		if err := k.check(); err != nil {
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
	if k.given() {
		a.outlive()
	}
	r.Approve, r.Progress = a.approver(a.textOut(), k), a.showProgress
	if a.output == "text" {
		r.Diagnosed = func(s workflow.Seen) error {
			return report.Diagnosis(a.out, a.withFlags(s.Diagnosis), s.Facts, a.style())
		}
	}
	result, err := a.workflow().Recover(ctx, fleet, r)
	var refused *workflow.NoPlanError
	if !errors.As(err, &refused) {
		return errors.Join(a.showResult(result), err)
	}
	if a.output == "json" { // the diagnosis is the whole answer then
		if err := report.JSON(a.out, "Diagnosis", a.withFlags(refused.Diagnosis)); err != nil {
			return err
		}
	}
	interactive := a.answers() && !k.given() && a.output == "text"
	if interactive && refused.Diagnosis.Scenario == diagnose.CertsExpired && errors.Is(err, plan.ErrRefused) {
		return a.renewCerts(ctx, fleet, refused.Folder.Name(), workflow.RenewWithin, k)
	}
	return a.explainNoPlan(err, r.Source)
}
