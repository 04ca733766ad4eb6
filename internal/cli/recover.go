package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/host"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/report"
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
		source, err := from.name(c)
		if err != nil {
			return err
		}
		cfg, err := observe.load(a)
		if err != nil {
			return err
		}
		fleet, err := a.workflow().Fleet(cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		return a.recoverWith(c.Context(), fleet, k, source)
	}
	return c
}

// recoverWith is recover once the machines are at hand; the demo calls it too.
func (a *app) recoverWith(ctx context.Context, fleet *remote.Fleet, k approval, source string) error {
	if k.given() {
		a.outlive()
	}
	w := a.workflow()
	name, err := workflow.NewCase(fleet)
	if err != nil {
		return err
	}
	// The locks are taken before the look on which everything rests.
	if err := fleet.Lock(ctx, host.NewOwner(name)); err != nil {
		return err
	}
	s, source, err := w.FetchBackup(ctx, fleet, name, w.Look(ctx, fleet), source)
	if err != nil {
		return err
	}
	if a.output == "text" {
		if err := report.Diagnosis(a.out, s.Diagnosis, s.Facts, a.style()); err != nil {
			return err
		}
	}
	folder, err := w.BeginCase(ctx, fleet, name, s)
	if err != nil {
		return err
	}
	p, err := w.Plan(ctx, fleet, s, folder.Name(), source)
	if err != nil {
		if a.output == "json" { // the diagnosis is the whole answer then
			if werr := report.JSON(a.out, "Diagnosis", s.Diagnosis); werr != nil {
				return werr
			}
		}
		if s.Diagnosis.Scenario == diagnose.CertsExpired && errors.Is(err, plan.ErrRefused) && a.answers() && !k.given() && a.output == "text" {
			return a.renewCerts(ctx, fleet, name, workflow.RenewWithin, k) // shown, and asked for
		}
		return a.refusal(err, s.Diagnosis, folder)
	}
	if err := folder.Write(casefile.PlanFile, p); err != nil {
		return err
	}
	if a.output == "text" {
		if err := report.Plan(a.out, p, a.style()); err != nil {
			return err
		}
	}
	note, err := a.agree(ctx, p, k)
	if err != nil {
		return err
	}
	return a.carryOut(ctx, fleet, folder, p, note)
}
