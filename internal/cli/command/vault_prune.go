package command

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow"
)

// verdictLine is the retention decision for one backup.
type verdictLine struct {
	Backup  string         `json:"backup"`
	Keep    bool           `json:"keep"`
	Code    retention.Code `json:"code"`
	Reasons []NoteLine     `json:"reasons"`
}

// removedLine is the removal of a backup from one target.
type removedLine struct {
	Backup string `json:"backup"`
	Target string `json:"target"`
	Why    string `json:"why,omitempty"` // why the removal failed
}

// PruneDocument lists the retention decisions and the removals.
type PruneDocument struct {
	Backups []verdictLine `json:"backups"`
	DryRun  bool          `json:"dryRun"`
	Removed []removedLine `json:"removed"`
}

func pruneCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	dry := false
	c := &cobra.Command{
		Use:   "prune",
		Short: "Delete the backups that the retention policy no longer keeps",
		Long: `Delete the backups that no retention tier in salvor.yaml keeps, and print the reason
for each decision. The last proven backup, all newer backups, and held or locked backups
are always kept. While a target does not respond, nothing is deleted, because it may
store a hold or a test restore result. Leftovers of interrupted uploads and prunes are
removed too, as is the shipped log older than vault.log.keep.`,
		Args: cobra.NoArgs,
	}
	c.Flags().BoolVar(&dry, "dry-run", false, "show what would be deleted and why, without deleting it")
	c.RunE = func(c *cobra.Command, _ []string) error {
		return vaultFlags.WithVault(c.Context(), sess, backup.Options{Write: !dry}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			if err := runPrune(ctx, sess.UI, v, dry); err != nil {
				return err
			}
			n, err := v.PruneLog(ctx, cfg.Cluster, time.Now(), dry)
			if n > 0 && dry {
				sess.UI.Noticef("would delete %s of the shipped log", i18n.Plural(n, "%d segment", "%d segments"))
			} else if n > 0 {
				sess.UI.Noticef("deleted %s of the shipped log", i18n.Plural(n, "%d segment", "%d segments"))
			}
			return err
		})
	}
	return c
}

func runPrune(ctx context.Context, ui *console.UI, v *backup.Vault, dry bool) error {
	decision, dropped, pruneErr := v.Prune(ctx, v.Policy, dry)
	if pruneErr != nil && len(decision.Keep)+len(decision.Drop) == 0 { // there are no decisions to show
		return pruneErr
	}
	lines := []verdictLine{}
	for _, verdict := range decision.Keep {
		lines = append(lines, verdictLine{verdict.Backup, true, verdict.Code, noteLines(ui, verdict.Reasons)})
	}
	for _, verdict := range decision.Drop {
		lines = append(lines, verdictLine{verdict.Backup, false, verdict.Code, noteLines(ui, verdict.Reasons)})
	}
	removed := []removedLine{}
	errs := pruneErr
	for _, x := range dropped {
		l := removedLine{Backup: x.Backup, Target: x.Target}
		if x.Err != nil {
			l.Why = x.Err.Error()
		}
		if errors.Is(x.Err, target.ErrLocked) {
			ui.Noticef("%s is kept for now: %v", x.Backup, x.Err)
		} else {
			errs = errors.Join(errs, x.Err)
		}
		removed = append(removed, l)
	}
	if !dry && pruneErr == nil {
		errs = errors.Join(errs, v.LockKept(ctx, time.Now()))
		leftovers, err := v.Collect(ctx)
		errs = errors.Join(errs, err)
		for _, x := range leftovers {
			l := removedLine{Backup: x.Backup, Target: x.Target}
			if x.Err != nil {
				l.Why, errs = x.Err.Error(), errors.Join(errs, x.Err)
			}
			removed = append(removed, l)
		}
	}
	showPrune(ui, lines, removed, dry)
	return errs
}

func showPrune(ui *console.UI, lines []verdictLine, removed []removedLine, dry bool) {
	ui.JSON("VaultPrune", PruneDocument{lines, dry, removed})
	drops := 0
	for _, l := range lines {
		decision := i18n.Textf("keep")
		if !l.Keep {
			decision, drops = i18n.Textf("DROP"), drops+1
		}
		var why []string
		for _, r := range l.Reasons {
			why = append(why, r.Text)
		}
		ui.Printf("%s  %-28s %s\n", decision, l.Backup, strings.Join(why, "; "))
	}
	for _, r := range removed {
		if r.Why == "" {
			ui.Printf("removed %s from %s\n", r.Backup, r.Target)
		}
	}
	if dry {
		ui.Printf("%d of %d would be deleted; nothing was changed\n", drops, len(lines))
	}
}

func holdCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	why := ""
	c := &cobra.Command{
		Use:     "hold BACKUP --why TEXT",
		Short:   "Protect a backup from pruning until it is released",
		Args:    cobra.ExactArgs(1),
		PreRunE: sess.Formats("text"),
	}
	c.Flags().StringVar(&why, "why", "", "reason for the hold, which is stored with it")
	c.RunE = func(c *cobra.Command, args []string) error {
		if why == "" {
			return exit.Usagef("--why is required: state the reason for the hold")
		}
		return withBackup(c.Context(), sess, vaultFlags, args[0], func(ctx context.Context, v *backup.Vault, _ cluster.Config, e catalog.Entry) error {
			if err := v.Hold(ctx, catalog.Hold{Backup: e.Manifest.ID, Who: workflow.Operator(), When: time.Now().UTC(), Why: why}); err != nil {
				return err
			}
			return sess.UI.Printf("held: %s\n", e.Manifest.ID)
		})
	}
	return c
}

func vaultReleaseCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	return &cobra.Command{
		Use:     "release BACKUP",
		Short:   "Remove all holds from a backup",
		Args:    cobra.ExactArgs(1),
		PreRunE: sess.Formats("text"),
		RunE: func(c *cobra.Command, args []string) error {
			return withBackup(c.Context(), sess, vaultFlags, args[0], func(ctx context.Context, v *backup.Vault, _ cluster.Config, e catalog.Entry) error {
				if err := v.Release(ctx, e.Manifest.ID); err != nil {
					return err
				}
				return sess.UI.Printf("released: %s\n", e.Manifest.ID)
			})
		},
	}
}

// withBackup opens the vault for writing, which needs the signing key, and calls do with one backup.
func withBackup(ctx context.Context, sess *session.Session, vaultFlags *flags.Vault, name string, do func(context.Context, *backup.Vault, cluster.Config, catalog.Entry) error) error {
	return vaultFlags.WithVault(ctx, sess, backup.Options{Write: true}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
		cat, err := v.ListFor(ctx, name)
		if err != nil {
			return err
		}
		e, err := backup.EntryOf(cat, name)
		if err != nil {
			return err
		}
		return do(ctx, v, cfg, e)
	})
}

// CopiedLine is one copy that was created or repaired.
type CopiedLine struct {
	Backup string `json:"backup"`
	// Object is the single document that was damaged or could not be copied. It is empty if the
	// line is about the whole copy.
	Object string `json:"object,omitempty"`
	OK     bool   `json:"ok"`
	// Resumed is the number of bytes that an earlier upload had already stored.
	Resumed int64  `json:"resumed"`
	Target  string `json:"target"`
	Why     string `json:"why,omitempty"`
}

// CopiesDocument lists the copies that were created or repaired.
type CopiesDocument struct {
	Copies []CopiedLine `json:"copies"`
}

func completeCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	options := backup.Options{Write: true}
	c := &cobra.Command{
		Use:   "complete",
		Short: "Copy backups to the targets that lack them, and repair damaged copies",
		Long: `Copy every retained backup to every target that has no intact copy of it. Interrupted
uploads are resumed, and damaged copies are replaced. Run this after a target was down,
or after you insert a removable medium. The exit code is 3 if a copy fails.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return vaultFlags.WithVault(c.Context(), sess, options, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
				return runComplete(ctx, sess.UI, v)
			})
		},
	}
	c.Flags().BoolVar(&options.VerifyCopies, "verify", false, "read every copy in full, and also replace corrupt copies that have the right size")
	return c
}

func runComplete(ctx context.Context, ui *console.UI, v *backup.Vault) error {
	done, err := v.CompleteKept(ctx, time.Now())
	if err != nil {
		return err
	}
	lines, bad := []CopiedLine{}, false
	for _, c := range done {
		l := CopiedLine{Backup: c.Backup, Object: c.Object, OK: c.Err == nil, Resumed: c.Resumed, Target: c.Target}
		status := i18n.Textf("copied")
		if c.Resumed > 0 {
			status = i18n.Textf("copied, resumed after %s", i18n.Size(c.Resumed))
		}
		if c.Object != "" {
			status = i18n.Textf("repaired: %s", c.Object)
		}
		if c.Err != nil {
			l.Why, bad, status = c.Err.Error(), true, i18n.Textf("FAILED: %v", c.Err)
		}
		lines = append(lines, l)
		ui.Printf("%-28s %-14s %s\n", c.Backup, c.Target, status)
	}
	ui.JSON("VaultCopies", CopiesDocument{lines})
	if len(done) == 0 {
		ui.Printf("nothing to copy: every reachable target has all backups\n")
	}
	return exit.IfFindings(bad, nil)
}
