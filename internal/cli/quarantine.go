package cli

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) quarantineCommand() *cobra.Command {
	show := func(c *cobra.Command, _ []string) error {
		return a.withFleet(func(fleet *rpc.Fleet) error { return a.showQuarantine(c.Context(), fleet) })
	}
	c := &cobra.Command{
		Use:   "quarantine",
		Short: "Show or resume the controllers that were suspended after a restore",
		Long: `When a recovery restores older data than the cluster had, Salvor suspends the
controllers and operators that would delete, scale or sync resources based on it.
The API stays usable, and Deployments keep running. Review what each controller would
do, fix outdated objects, and then run "salvor quarantine lift".

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs), RunE: show,
	}
	c.AddCommand(&cobra.Command{
		Use:   "show",
		Short: "Show what is suspended, and what each controller would do if resumed",
		Long:  "Read the quarantine's state from the running etcd. Nothing is changed.\n\n" + exitCodesHelp,
		Args:  usageArgs(cobra.NoArgs), RunE: show,
	}, a.task(&cobra.Command{
		Use:   "lift WAVE|OBJECT …",
		Short: "Lift the quarantine for a wave, for single objects, or for everything",
		Long: `The waves, in the recommended order, are storage, operators, webhooks, jobs,
autoscaling, gitops, cleanup and evictions. Pass "all" to lift every wave. A webhook
without a backend stays disabled, and a volume without a PVC keeps the Retain policy.
An OBJECT, named as in "salvor quarantine show", is reverted without these checks.
"salvor rollback CASE" suspends again what was lifted.`,
		Args: usageArgs(cobra.MinimumNArgs(1)),
	}, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		return r.PlanLift(ctx, r.fleet, r.args, r.name)
	}))
	return c
}

func (a *app) showQuarantine(ctx context.Context, fleet *rpc.Fleet) error {
	in, err := a.workflow().Inventory(ctx, fleet.Config)
	if err != nil {
		return err
	}
	s := quarantine.StatusOf(in, time.Now())
	switch {
	case a.output == "json":
		return report.JSON(a.out, "Quarantine", s)
	case len(s.Waves) == 0:
		return a.printf("%s\n", a.message("quarantine.nothing"))
	}
	err = a.printf("%s\n", a.message("quarantine.since", s.Since.UTC().Format(time.RFC3339), i18n.Ago(time.Since(s.Since))))
	for _, h := range s.Waves {
		var lines []i18n.Text
		if len(h.Who) > 0 {
			lines = append(lines, i18n.New("quarantine.who", strings.Join(h.Who, ", ")))
		}
		for _, o := range h.Objects {
			lines = append(lines, i18n.New("quarantine.object", o))
		}
		err = errors.Join(err, report.Items(a.out, string(h.Wave), report.MarkNone, a.translateAll(workflow.LimitNotes(append(lines, h.Would...))), a.style()))
	}
	return errors.Join(err, report.Items(a.out, a.message("quarantine.free"), report.MarkNone, []string{a.message("quarantine.workloads", cmp.Or(strings.Join(s.Free, ", "), "–"))}, a.style()),
		a.printf("\n%s\n", a.message("quarantine.next", s.Waves[0].Wave)))
}

func (a *app) addPostRestoreFlags(c *cobra.Command) {
	c.Flags().BoolVar(&a.noQuarantine, "no-quarantine", false, "do not suspend controllers and operators after restoring older data")
	c.Flags().BoolVar(&a.noCanary, "no-canary", false, "skip the canary pods after a restore, and the restarts that they can trigger")
}
