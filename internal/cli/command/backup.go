package command

import (
	"context"
	"errors"
	"sort"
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
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// backupOptions holds the flags of `salvor backup`.
type backupOptions struct {
	prove, newCluster bool
	vault             flags.Vault
}

// Backup returns `salvor backup`.
func Backup(sess *session.Session) *cobra.Command {
	var o backupOptions
	c := &cobra.Command{
		Use:   "backup",
		Short: "Take a backup now; or browse, export or drill an existing one",
		Long: `Stream a snapshot from the most up-to-date healthy member to all targets of the
vault in parallel, encrypting it on the way. This also works without a quorum. If
every member is down, the best data dir is salvaged and the backup is marked as such.

The backup also includes the PKI, service account keys, encryption configuration,
manifests, systemd units and kubeconfigs of all hosts, which are checked against
the data. Anything that is missing is reported and recorded in the manifest. The
exit code is 3 if something is missing, or if a target did not get its copy.

The members' data is compared first, and the snapshot comes from the majority. The
exit code is also 3 if a member differs.

If the private key is at hand, the backup is then test-restored, as by "salvor vault
prove". The exit code is 13 if it fails that test.

For a managed cluster, all objects are read through the API at one revision instead.
A resource that cannot be read counts as missing.`,
		Args: cobra.NoArgs,
	}
	c.Flags().BoolVar(&o.prove, "prove", false, "require the test restore; --prove=false skips it (default: test if the private key is at hand)")
	c.Flags().BoolVar(&o.newCluster, "new-cluster", false, "the cluster was rebuilt, moved or set back on purpose: from now on, recover this one and not the one backed up before")
	o.vault.AddIdentity(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		return o.vault.WithVault(c.Context(), sess, backup.Options{Encrypt: true}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			_, noKey := v.Identities()
			if noKey != nil && o.prove {
				return i18n.Errorf("cannot test-restore backups on this host: %w", noKey) // fail before taking one
			}
			unasked := noKey == nil && !c.Flags().Changed("prove")
			done, err := backups.Take(ctx, sess.Workflow(), cfg, backup.Job{Vault: v, NewCluster: o.newCluster, ProveIn: backups.ProveIn(cfg, o.prove || unasked)})
			if err != nil {
				return err
			}
			if o.newCluster {
				updateIdentity(ctx, sess, cfg)
			}
			showBackup(sess.UI, done)
			if o.prove {
				err = proveNewBackup(ctx, sess.UI, v, cfg, done)
			} else if unasked {
				err = proveIfPossible(ctx, sess.UI, v, cfg, done)
			}
			if err != nil {
				return err
			}
			return exit.IfFindings(len(done.Manifest.Missing)+len(done.Failed)+len(done.Manifest.Differing()) > 0, nil)
		})
	}
	return c
}

func proveNewBackup(ctx context.Context, ui *console.UI, v *backup.Vault, cfg cluster.Config, done backup.Done) error {
	e, err := backups.Find(ctx, v, done)
	if err != nil {
		return err
	}
	return proveBackup(ctx, ui, v, cfg, e, proveOptions{})
}

// proveIfPossible test-restores a new backup without --prove. So it adds no JSON document,
// and only warns if this host cannot run the test.
func proveIfPossible(ctx context.Context, ui *console.UI, v *backup.Vault, cfg cluster.Config, done backup.Done) error {
	e, err := backups.Find(ctx, v, done)
	if err != nil {
		return err
	}
	err = proveBackup(ctx, ui, v, cfg, e, proveOptions{withoutJSON: true})
	if err == nil || errors.Is(err, workflow.ErrUnproven) || ctx.Err() != nil {
		return err
	}
	ui.Noticef("warning: the backup is stored, but not proven: %s", err)
	return nil
}

// TargetLine is the result for one target.
type TargetLine struct {
	Target string `json:"target"`
	OK     bool   `json:"ok"`
	Why    string `json:"why,omitempty"`
}

// BackupDocument describes a completed backup.
type BackupDocument struct {
	// Manifest is the signed manifest.
	Manifest catalog.Manifest `json:"manifest"`
	// Missing lists what should be in the backup but is not. These are the manifest's notes,
	// with their text.
	Missing []NoteLine `json:"missing"`
	// Seconds is the duration of the backup.
	Seconds float64      `json:"seconds"`
	Targets []TargetLine `json:"targets"`
}

func showBackup(ui *console.UI, done backup.Done) {
	m := done.Manifest
	lines := []TargetLine{}
	var names []string
	for _, r := range done.Receipts {
		lines = append(lines, TargetLine{Target: r.Target, OK: true})
		names = append(names, r.Target)
	}
	for name, err := range done.Failed {
		lines = append(lines, TargetLine{Target: name, Why: err.Error()})
	}
	sort.Slice(lines, func(i, j int) bool { return lines[i].Target < lines[j].Target })
	ui.JSON("Backup", BackupDocument{m, noteLines(ui, m.Missing), done.Took.Seconds(), lines})
	var plain, sealed int64
	for _, p := range m.Parts {
		plain, sealed = plain+p.Plain.Size, sealed+p.Sealed.Size
	}
	sort.Strings(names)
	t := console.Sheet{Lang: ui.OutputLanguage()}
	t.Row(i18n.Textf("backup"), "%s, revision %d", m.ID, m.Revision)
	t.Row(i18n.Textf("from"), "%s", m.Source)
	if o := m.Objects; o != nil && len(o.Later) > 0 {
		t.Row(i18n.Textf("objects"), "%d; read after that revision: %s", o.Count, strings.Join(o.Later, ", "))
	} else if o != nil {
		t.Row(i18n.Textf("objects"), "%d", o.Count)
	}
	t.Row(i18n.Textf("size"), "%s, %s encrypted", i18n.Size(plain), i18n.Size(sealed))
	t.Row(i18n.Textf("copies"), "%d, verified on %s", len(names), strings.Join(names, ", "))
	t.Row(i18n.Textf("took"), "%s", done.Took.Round(100*time.Millisecond))
	for _, l := range lines {
		if !l.OK {
			t.Row(i18n.Textf("NO COPY"), "%s: %s (run `salvor vault complete` to copy it later)", l.Target, done.Failed[l.Target])
		}
	}
	ui.Printf("%s", t.String())
	printNotes(ui, report.Pad(ui.Sprintf("MISSING"), console.SheetNameWidth+1), m.Missing)
	if note, differ := retention.MembersDiffer(m); differ {
		ui.Linef("%s", backup.NoteText(note))
	}
}
