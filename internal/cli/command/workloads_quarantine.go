package command

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/workflow/aftercare"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// Quarantine returns `salvor workloads quarantine`.
func Quarantine(sess *session.Session) *cobra.Command {
	show := func(c *cobra.Command, _ []string) error {
		sess.FallBackOnLastRecovery()
		return sess.WithFleet(func(fleet *rpc.Fleet) error { return showQuarantine(c.Context(), sess, fleet) })
	}
	c := &cobra.Command{
		Use:   "quarantine",
		Short: "Show or resume the controllers that were suspended after a restore",
		Long: `When a recovery restores older data than the cluster had, Salvor suspends the
controllers and operators that would delete, scale or sync resources based on it.
The API stays usable, and Deployments keep running. Review what each controller would
do, fix outdated objects, and then run "salvor workloads quarantine lift".`,
		Args: cobra.NoArgs, RunE: show,
	}
	c.AddCommand(&cobra.Command{
		Use:   "show",
		Short: "Show what is suspended, and what each controller would do if resumed",
		Long:  "Read the quarantine's state from the running etcd. Nothing is changed.",
		Args:  cobra.NoArgs, RunE: show,
	}, caserun.Task(sess, &cobra.Command{
		Use:   "lift WAVE|OBJECT …",
		Short: "Lift the quarantine for a wave, for single objects, or for everything",
		Long: `The waves, in the recommended order, are storage, operators, webhooks, jobs,
autoscaling, gitops, cleanup and evictions. Pass "all" to lift every wave. A webhook
without a backend stays disabled, and a volume without a PVC keeps the Retain policy.
An OBJECT, named as in "salvor workloads quarantine show", is reverted without these checks.
"salvor case rollback CASE" suspends again what was lifted.`,
		Args: cobra.MinimumNArgs(1),
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		return aftercare.PlanLift(ctx, r.Workflow, r.Fleet, r.Args, r.CaseName)
	}))
	return c
}

func showQuarantine(ctx context.Context, sess *session.Session, fleet *rpc.Fleet) error {
	inventory, err := aftercare.QuarantineInventory(ctx, sess.Workflow(), fleet.Config)
	if err != nil {
		return err
	}
	s := quarantine.StatusOf(inventory, time.Now())
	switch {
	case sess.UI.IsJSON():
		return sess.UI.JSON("Quarantine", s)
	case len(s.Waves) == 0:
		return sess.UI.Linef("Nothing is suspended.")
	}
	sess.UI.Linef("In quarantine since %s (%s).", s.Since.UTC().Format(time.RFC3339), i18n.Ago(time.Since(s.Since)))
	for _, wave := range s.Waves {
		var lines []i18n.Text
		if len(wave.Who) > 0 {
			lines = append(lines, i18n.New("quarantine.who", "Suspended: %s", strings.Join(wave.Who, ", ")))
		}
		for _, o := range wave.Objects {
			lines = append(lines, i18n.New("quarantine.object", "Changed: %s", o))
		}
		sess.UI.Items(string(wave.Wave), report.MarkNone, sess.UI.TranslateAll(gather.LimitNotes(append(lines, wave.Would...))))
	}
	sess.UI.Items(sess.UI.Sprintf("not suspended"), report.MarkNone, []string{sess.UI.Sprintf("Users, kubelets, workload and service controllers, and these accounts: %s",
		cmp.Or(strings.Join(s.Free, ", "), "–"))})
	return sess.UI.Printf("\n%s\n", sess.UI.Sprintf("Next: salvor workloads quarantine lift %s", s.Waves[0].Wave))
}
