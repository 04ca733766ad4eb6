package command

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// Status returns `salvor status`.
func Status(sess *session.Session) *cobra.Command {
	var budget time.Duration
	c := &cobra.Command{
		Use:   "status",
		Short: "Show whether the cluster is healthy and could be recovered",
		Long: `Show the cluster's health, its agents, the newest proven backup, the lag of the
shipped log, the next certificate expiry, the last drill and any open quarantine,
followed by the command to run next. Nothing is changed, and no private key is
needed.

The exit code is 0 if the cluster is safe, and 3 if a check fails or its result
is unknown. A safe cluster survives the loss of all control plane nodes: a proven
backup and a tested key are outside them. To accept less, set
vault.objectives.survives. Long lines are cut; -o json has the full text.`,
		Example: `  salvor status
  salvor status -o json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := checkBudget(budget); err != nil {
				return err
			}
			sess.Timeout = budget
			return runStatus(c.Context(), sess)
		},
	}
	c.Flags().DurationVar(&budget, "budget", workflow.DefaultTimeout, "timeout for querying all hosts and targets")
	return c
}

func checkBudget(budget time.Duration) error {
	if budget <= 0 {
		return exit.Usagef("invalid --budget %s: pass a positive duration such as 30s", budget)
	}
	return nil
}

func runStatus(ctx context.Context, sess *session.Session) error {
	cfg, err := sess.LoadConfig()
	if errors.Is(err, fs.ErrNotExist) {
		return i18n.WithHint(err, "run `salvor protect` to set up backups, or pass --config with the path of an existing file")
	}
	if err != nil {
		return err
	}
	sess.PreferAgents(cfg)
	r, err := status.Gather(ctx, sess.Workflow(), cfg, sess.ConfigFile())
	if err != nil {
		return err
	}
	sess.UI.JSON("ClusterStatus", r)
	showStatus(sess.UI, r)
	return exit.IfFindings(!r.Safe, sess.UI.WriteError())
}
