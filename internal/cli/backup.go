package cli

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
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) backupCommand() *cobra.Command {
	var prove, newCluster bool
	var o vaultFlags
	c := &cobra.Command{
		Use:   "backup",
		Short: "Back the whole control plane up into the vault: etcd, keys, configuration",
		Long: `Backup streams the snapshot of the most advanced healthy member into all targets
of the vault at once, sealed on the way; without a quorum too. With every member
down it salvages the best data dir, and marks the backup so. It collects PKI,
service-account keys, encryption configuration, manifests, units and kubeconfigs
of all hosts, and holds them against the data: what is missing is named, in the
manifest too, and makes it exit with 3, as does a target that has no copy yet.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	c.Flags().BoolVar(&prove, "prove", false, "prove the backup afterwards by restoring it")
	c.Flags().BoolVar(&newCluster, "new-cluster", false, "the cluster was rebuilt or moved on purpose: from now on, recover this one and not the one backed up before")
	o.addIdentity(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		return a.withVault(c.Context(), &o, backup.Options{Seal: true}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			if _, err := v.Identities(); err != nil && prove {
				return i18n.Errorf("the backup could not be proven here: %w", err) // before one is made
			}
			w := a.workflow()
			w.NewCluster = newCluster
			done, err := w.BackUp(ctx, v, cfg, nil)
			if err != nil {
				return err
			}
			if newCluster {
				a.updateIdentity(ctx, cfg)
			}
			if err := a.showBackup(done); err != nil {
				return err
			}
			if prove {
				if err := a.proveDone(ctx, v, cfg, done); err != nil {
					return err
				}
			}
			if len(done.Manifest.Missing)+len(done.Failed) > 0 {
				return errFindings
			}
			return nil
		})
	}
	return c
}

func (a *app) proveDone(ctx context.Context, v *backup.Vault, cfg cluster.Config, done backup.Done) error {
	e, err := workflow.FindBackup(ctx, v, done)
	if err != nil {
		return err
	}
	return a.proveBackup(ctx, v, cfg, e, proveOptions{})
}

// targetLine is what became of a backup on one target.
type targetLine struct {
	Target string `json:"target"`
	OK     bool   `json:"ok"`
	Why    string `json:"why,omitempty"`
}

// backupDocument is a backup that was made.
type backupDocument struct {
	// Manifest is as it was signed.
	Manifest catalog.Manifest `json:"manifest"`
	// Missing are the notes of the manifest in words: what ought to be in the backup and
	// is not.
	Missing []noteLine `json:"missing"`
	// Seconds is how long it took.
	Seconds float64      `json:"seconds"`
	Targets []targetLine `json:"targets"`
}

func (a *app) showBackup(done backup.Done) error {
	m := done.Manifest
	lines := []targetLine{}
	for _, r := range done.Receipts {
		lines = append(lines, targetLine{Target: r.Target, OK: true})
	}
	for name, err := range done.Failed {
		lines = append(lines, targetLine{Target: name, Why: err.Error()})
	}
	sort.Slice(lines, func(i, j int) bool { return lines[i].Target < lines[j].Target })
	if a.output == "json" {
		return report.JSON(a.out, "Backup", backupDocument{m, a.noteLines(m.Missing), done.Took.Seconds(), lines})
	}
	var names []string
	var plain, sealed int64
	for _, r := range done.Receipts {
		names = append(names, r.Target)
	}
	for _, p := range m.Parts {
		plain, sealed = plain+p.Plain.Size, sealed+p.Sealed.Size
	}
	sort.Strings(names)
	var t sheet
	t.row("backup", "%s, revision %d", m.ID, m.Revision)
	t.row("from", "%s", m.Source)
	t.row("size", "%s, sealed %s", i18n.Size(plain), i18n.Size(sealed))
	t.row("copies", "%d, read back: %s", len(names), strings.Join(names, ", "))
	t.row("took", "%s", done.Took.Round(100*time.Millisecond))
	for _, l := range lines {
		if !l.OK {
			t.row("NO COPY", "%s: %s (salvor vault complete makes it later)", l.Target, l.Why)
		}
	}
	return errors.Join(a.say("%s", t.String()), a.sayNotes("LACKS              ", m.Missing))
}
