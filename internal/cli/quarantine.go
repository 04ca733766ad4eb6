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
		Short: "Show what is held since a restore of old data, and let it go",
		Long: `When recover brings back older data than the cluster had, controllers and
operators that would delete, scale or sync by it are held. People can work, and
Deployments run. Look at what each would do, mend what is outdated, then lift.

` + exitCodes,
		Args: args(cobra.NoArgs), RunE: show,
	}
	c.AddCommand(&cobra.Command{
		Use:   "show",
		Short: "Say who is held, and what each would do",
		Long:  "Show reads the living etcd and changes nothing.\n\n" + exitCodes,
		Args:  args(cobra.NoArgs), RunE: show,
	}, a.task(&cobra.Command{
		Use:   "lift WAVE|OBJECT …",
		Short: "Let go of a wave, of all, or of single objects",
		Long: `The waves, in the best order: storage, operators, webhooks, jobs, autoscaling,
gitops, cleanup, evictions; or all. A webhook without a backend stays parked, and a
volume without a claim keeps Retain. An OBJECT, as show names it, is put back as it
was, without these checks. ` + "`salvor rollback CASE`" + ` holds again what was lifted.`,
		Args: args(cobra.MinimumNArgs(1)),
	}, func(ctx context.Context, r *request) (plan.Plan, error) {
		return r.PlanLift(ctx, r.fleet, r.args, r.name)
	}))
	return c
}

func (a *app) showQuarantine(ctx context.Context, fleet *rpc.Fleet) error {
	in, err := a.workflow().Inventory(ctx, fleet.Config)
	if err != nil {
		return err
	}
	s := quarantine.Look(in, time.Now())
	switch {
	case a.output == "json":
		return report.JSON(a.out, "Quarantine", s)
	case len(s.Waves) == 0:
		return a.say("%s\n", a.words("quarantine.nothing"))
	}
	err = a.say("%s\n", a.words("quarantine.since", s.Since.UTC().Format(time.RFC3339), i18n.Ago(time.Since(s.Since))))
	for _, h := range s.Waves {
		var lines []i18n.Text
		if len(h.Who) > 0 {
			lines = append(lines, i18n.New("quarantine.who", strings.Join(h.Who, ", ")))
		}
		for _, o := range h.Objects {
			lines = append(lines, i18n.New("quarantine.object", o))
		}
		err = errors.Join(err, report.Items(a.out, string(h.Wave), report.MarkNone, a.sentences(workflow.Few(append(lines, h.Would...))), a.style()))
	}
	return errors.Join(err, report.Items(a.out, a.words("quarantine.free"), report.MarkNone, []string{a.words("quarantine.workloads", cmp.Or(strings.Join(s.Free, ", "), "–"))}, a.style()),
		a.say("\n%s\n", a.words("quarantine.next", s.Waves[0].Wave)))
}

func (a *app) addAftercare(c *cobra.Command) {
	c.Flags().BoolVar(&a.noQuarantine, "no-quarantine", false, "let controllers and operators act on old data at once")
	c.Flags().BoolVar(&a.noCanary, "no-canary", false, "send no canary pods after a restore, and restart nothing for them")
}
