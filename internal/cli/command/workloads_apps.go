package command

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/verify"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
	"github.com/salvor-project/salvor/internal/workflow"
)

// AppsDocument lists the results of the application checks.
type AppsDocument struct {
	// Applications are sorted by priority.
	Applications []appcheck.Result `json:"applications"`
}

// Apps returns `salvor workloads apps`.
func Apps(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "apps [NAME …]",
		Short: "Check the applications listed in salvor.yaml",
		Long: `Check each application from inside its own pods. PostgreSQL and MySQL check all
their tables and perform a write that is rolled back. Other applications are
checked with an HTTP request or a command. Every recovery ends with the same
checks. The exit code is 13 if a check fails.`,
		RunE: func(c *cobra.Command, names []string) error {
			return sess.WithFleet(func(fleet *rpc.Fleet) error { return checkApps(c.Context(), sess.UI, fleet, names) })
		},
	}
}

func checkApps(ctx context.Context, ui *console.UI, fleet *rpc.Fleet, names []string) error {
	all := fleet.Config.ApplicationsByPriority()
	for _, name := range names {
		if !slices.ContainsFunc(all, func(x cluster.Application) bool { return x.Name == name }) {
			return exit.Usagef("salvor.yaml has no application %q", name)
		}
	}
	if len(all) == 0 {
		return i18n.Errorf("salvor.yaml lists no applications: see docs/reference/configuration.md")
	}
	selected := slices.DeleteFunc(all, func(x cluster.Application) bool { return len(names) > 0 && !slices.Contains(names, x.Name) })
	results, err := fleet.Applications(ctx, selected)
	if err != nil {
		return err
	}
	v := casefile.Verdict{At: time.Now(), Checks: verify.ApplicationChecks(results), Passed: !slices.ContainsFunc(results, func(r appcheck.Result) bool { return !r.Well })}
	if ui.IsJSON() {
		err = ui.JSON("Applications", AppsDocument{results})
	} else {
		style := ui.Style()
		style.Verbose = true // each application's result is what was asked for
		err = report.Verdict(ui.Out, v, style)
	}
	if err == nil && !v.Passed {
		return workflow.ErrVerdict
	}
	return err
}
