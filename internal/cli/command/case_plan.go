package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/recovery"
)

// CasePlan returns `salvor case plan`.
func CasePlan(sess *session.Session) *cobra.Command {
	var from recoveryPointFlags
	var observe flags.Observe
	c := &cobra.Command{
		Use:         "plan",
		Short:       "Show what recover would do, and save the plan as a case",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Do a dry run of "salvor recover". "salvor case apply CASE" runs exactly the plan that is
printed. The cluster is not changed. Only the case directory is written and, if the
plan uses a backup from the vault, that backup is fetched to a member's host.`,
		Args: cobra.NoArgs,
	}
	observe.AddFlags(c)
	from.addFlags(c)
	flags.AddPostRestore(sess, c)
	flags.AddRebuild(sess, c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		source, err := from.parse(c)
		if err != nil {
			return err
		}
		cfg, err := observe.Load(c.Context(), sess, flags.ForRepair)
		if err != nil {
			return err
		}
		fleet, err := sess.Workflow().Fleet(cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		var fetchedTo string
		r, err := recovery.Once(c.Context(), sess.Workflow(), fleet, recovery.Options{Case: workflow.Case{DryRun: true}, Request: gather.Request{Source: source},
			Diagnosed: func(s workflow.Observation) error { fetchedTo = s.StagedAt; return nil }})
		if err != nil {
			return explainNoPlan(sess, err, source)
		}
		p := r.Plan
		defer observe.OfferSave(c.Context(), sess, true, observe.KeepWithCase(sess, p.Case, p.Config))
		if sess.UI.IsJSON() {
			return sess.UI.JSON("Plan", p)
		}
		if err := report.Plan(sess.UI.Out, p, sess.UI.Style()); err != nil {
			return err
		}
		changed := sess.UI.Sprintf("Nothing was changed.")
		if fetchedTo != "" {
			changed = sess.UI.Sprintf("Nothing was changed, except that the backup was fetched to %s.", fetchedTo)
		}
		return sess.UI.Printf("\n%s To run this plan:\n  salvor case apply %s\n", changed, cmdline.QuoteShell(r.CaseDir.Dir))
	}
	return c
}
