package command

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// BackupGuard returns `salvor backup guard`.
func BackupGuard(sess *session.Session) *cobra.Command {
	var within, hold time.Duration
	var o flags.Vault
	c := &cobra.Command{
		Use:   "guard [--max-age 10m] -- COMMAND [ARG...]",
		Short: "Take and verify a backup, then run a risky command",
		Long: `Back up the control plane, test-restore the backup, and then run COMMAND and exit
with its exit code. If the backup or the test restore fails, COMMAND is not run.
Files missing from the bundle are reported, but do not prevent it from running.

The backup is held against pruning. When COMMAND has ended, with or without an error,
the command that returns to the backup is printed to standard error.

On a managed cluster, COMMAND is not run if any resource could not be read.`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: sess.Formats("text"),
	}
	c.Flags().SetInterspersed(false) // flags after COMMAND belong to it
	c.Flags().DurationVar(&within, "max-age", 0, "skip the backup if one that passed a test restore is at most this old")
	c.Flags().DurationVar(&hold, "hold", 7*24*time.Hour, "protect the backup from pruning for this long; 0 does not hold it")
	o.AddIdentity(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		path, err := exec.LookPath(args[0])
		if err != nil {
			return exit.UsageError(err) // fail before taking a backup
		}
		if hold < 0 {
			return exit.Usagef("invalid --hold %s: pass a duration such as 48h, or 0", hold)
		}
		var waysBack []i18n.Text
		err = o.WithVault(c.Context(), sess, backup.Options{Encrypt: true, Write: true}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			id, err := backups.Guard(ctx, sess.Workflow(), v, cfg, within)
			if err == nil && hold > 0 {
				backups.HoldFor(ctx, sess.Workflow(), v, id, hold)
			}
			waysBack = commandsBack(cfg, cluster.VaultSource(id), repeatedFlags(c))
			return err
		})
		if err = cmp.Or(err, c.Context().Err()); err != nil {
			return i18n.WithHint(err, "`%s` was NOT run", strings.Join(args, " "))
		}
		run := exec.Command(path, args[1:]...)
		run.Stdin, run.Stdout, run.Stderr = sess.UI.In, sess.UI.Out, sess.UI.Err
		err = exit.RunCommand(run)
		for _, way := range waysBack {
			fmt.Fprintln(sess.UI.Err, way.In(sess.UI.OutputLanguage())) // unwrapped, so that it can be copied
		}
		return err
	}
	return c
}

// commandsBack returns the commands that return to a backup.
func commandsBack(cfg cluster.Config, backup cluster.Source, flags string) []i18n.Text {
	restore := "salvor restore " + backup.String() + flags
	switch {
	case cfg.Managed != nil:
		return []i18n.Text{i18n.Textf("To bring back deleted objects: %s", "salvor undelete --all --source "+backup.String()+flags)}
	case cfg.HasStaticControlPlane():
		return []i18n.Text{i18n.Textf("To undo an upgrade: %s", diagnose.DowngradeCommand(backup).String()+flags), i18n.Textf("To restore only the data: %s", restore)}
	}
	return []i18n.Text{i18n.Textf("To restore the data: %s", restore)}
}

// repeatedFlags returns the flags that another command needs for the same cluster and vault, each after a space.
func repeatedFlags(c *cobra.Command) (flags string) {
	for _, name := range []string{"config", "identity"} {
		if f := c.Flags().Lookup(name); f != nil && f.Changed {
			flags += " --" + name + " " + cmdline.QuoteShell(f.Value.String())
		}
	}
	return flags
}
