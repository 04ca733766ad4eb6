package vault

import (
	"cmp"
	"context"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// GuardCommand returns `salvor backup guard`.
func GuardCommand(sess *session.Session) *cobra.Command {
	within := time.Duration(0)
	var o flags.Vault
	c := &cobra.Command{
		Use:   "guard [--max-age 10m] -- COMMAND [ARG...]",
		Short: "Take and verify a backup, then run a risky command",
		Long: `Back up the control plane, test-restore the backup, and then run COMMAND and exit
with its exit code. If the backup or the test restore fails, COMMAND is not run.
Files missing from the bundle are reported, but do not prevent it from running.

On a managed cluster, COMMAND is not run if any resource could not be read.`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: sess.Formats("text"),
	}
	c.Flags().SetInterspersed(false) // flags after COMMAND belong to it
	c.Flags().DurationVar(&within, "max-age", 0, "skip the backup if one that passed a test restore is at most this old")
	flags.Alias(c, "max-age", "within")
	o.AddIdentity(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		path, err := exec.LookPath(args[0])
		if err != nil {
			return exit.UsageError(err) // fail before taking a backup
		}
		err = o.WithVault(c.Context(), sess, backup.Options{Encrypt: true, Write: true}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			return backups.Guard(ctx, sess.Workflow(), v, cfg, within)
		})
		if err = cmp.Or(err, c.Context().Err()); err != nil {
			return i18n.WithHint(err, "`%s` was NOT run", strings.Join(args, " "))
		}
		run := exec.Command(path, args[1:]...)
		run.Stdin, run.Stdout, run.Stderr = sess.UI.In, sess.UI.Out, sess.UI.Err
		return exit.RunCommand(run)
	}
	return c
}
