package command

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
)

// Without --verbose, these limits keep the output on one screen.
const fleetRows, fleetReasons = 12, 4

// Fleet returns `salvor fleet`.
func Fleet(sess *session.Session) *cobra.Command {
	var budget time.Duration
	c := &cobra.Command{
		Use:   "fleet DIR",
		Short: "Show the status of many clusters, worst first",
		Long: `Show one row for each cluster whose configuration is DIR/NAME.yaml or
DIR/NAME/salvor.yaml. The rows come from the signed status that the agents publish
in the vault, so neither access to the clusters nor a private key is needed.

The exit code is 0 if all clusters are safe, and otherwise 3. A cluster whose
status is missing, old or not trusted is not safe. Use -o prometheus to get metrics.`,
		Example: `  salvor fleet clusters
  salvor fleet clusters -o prometheus`,
		Args:    cobra.ExactArgs(1),
		PreRunE: sess.Formats("text", "json", "prometheus"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkBudget(budget); err != nil {
				return err
			}
			o, err := readFleet(c.Context(), sess.UI, fleet.NewReader(args[0], budget))
			if err != nil {
				return err
			}
			switch sess.UI.Format {
			case "prometheus":
				sess.UI.Raw(metrics.Fleet(o).Text())
			case "json":
				sess.UI.JSON("Fleet", o)
			default:
				showFleet(sess.UI, o)
			}
			return exit.IfFindings(!o.Safe, sess.UI.WriteError())
		},
	}
	c.Flags().DurationVar(&budget, "budget", fleet.DefaultTimeout, "timeout for querying each target")
	return c
}

func showFleet(ui *console.UI, o fleet.Overview) {
	unsafe, unknown, passing := o.Count(verdict.Failed), o.Count(verdict.Unknown), o.Count(verdict.Passed, verdict.Warned)
	if partly := o.PartlyProtected(); partly > 0 {
		ui.Linef("Clusters: %d not safe, %d unknown, %d partly protected, %d safe.", unsafe, unknown, partly, passing-partly)
	} else {
		ui.Linef("Clusters: %d not safe, %d unknown, %d safe.", unsafe, unknown, passing)
	}
	rows := o.Clusters
	if !ui.Verbose {
		rows = rows[:min(len(rows), fleetRows)]
	}
	ui.Table(fleetTable(rows, o.At, ui.OutputLanguage()))
	if hidden := len(o.Clusters) - len(rows); hidden > 0 {
		ui.Linef("Not shown: %d. Pass --verbose to list all clusters.", hidden)
	}
	for i, r := range rows {
		if r.State.Good() || !ui.Verbose && i == fleetReasons {
			break
		}
		if i == 0 {
			ui.Printf("\n")
		}
		reason := cluster.PrintableLine(r.ID + ": " + strings.ReplaceAll(r.Text.In(ui.OutputLanguage()), "\n", "; "))
		if !ui.Verbose {
			reason = fitStatus(reason, 2*minWidth)
		}
		ui.Linef("%s", reason)
	}
	if worst := rows[0]; !o.Safe && !worst.Observed().IsZero() && !worst.OnlyVault() {
		ui.Printf("\n%s\n", i18n.Textf("Next: %s", "salvor status --config "+cmdline.QuoteShell(worst.Path)))
	}
}

func fleetTable(rows []fleet.Row, now time.Time, lang i18n.Language) (t report.Table) {
	for _, heading := range slices.Concat([]i18n.Text{i18n.Textf("Cluster")}, fleet.Columns(), []i18n.Text{i18n.Textf("Observed")}) {
		t.Head = append(t.Head, strings.ToUpper(heading.In(lang)))
	}
	for _, r := range rows {
		cells := []string{r.ID}
		for _, c := range r.Cells(now) {
			cells = append(cells, cluster.PrintableLine(c.Text.In(lang)))
		}
		t.Rows = append(t.Rows, report.Row{Mark: statusMark(r.State), Cells: append(cells, fleet.Relative(r.Observed(), now).In(lang))})
	}
	return t
}
