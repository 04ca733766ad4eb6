package command

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/repair/volumes"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// VaultStatusDocument is the status of a vault.
type VaultStatusDocument struct {
	Clusters []retention.Status `json:"clusters"`
	// Objectives are the goals that the vault is compared with.
	Objectives retention.Objectives `json:"objectives"`
	// OK is true if every objective is met and there are no problems.
	OK       bool          `json:"ok"`
	Problems []ProblemLine `json:"problems"`
	// Log is the status of the shipped log on each target. It is absent if no log is shipped.
	Log []raftlog.Status `json:"log,omitempty"`
	// Velero lists Velero's newest backups, if an API server responded in time. They do not affect OK.
	Velero []volumes.VeleroBackup `json:"velero,omitempty"`
}

func vaultStatusCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	var ofVelero veleroOptions
	c := &cobra.Command{
		Use:   "status",
		Short: "Check that the backups meet the 3-2-1 rule and the age limits in salvor.yaml",
		Long: `Show the age of the newest backup and of the newest proven backup, and count their
copies, media, and offsite, offline and locked copies. The newest backup must belong to
the expected cluster. If the WAL is shipped, the shipped log must be up to date on every
target, and readable from the newest backup on.

With --velero, check Velero's backups instead: why they failed, and which PVCs have no
data in them. This reads only Velero's bucket, and needs no cluster and no salvor.yaml.

The exit code is 0 if every objective is met, and 3 otherwise. That can include the time
while a backup is being taken, so alert only if it lasts. Use -o prometheus to get metrics.`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text", "json", "prometheus"),
		RunE: func(c *cobra.Command, _ []string) error {
			if slices.ContainsFunc([]string{"velero", "max-age", "all"}, c.Flags().Changed) {
				return ofVelero.run(c.Context(), sess.UI, vaultFlags)
			}
			return vaultFlags.WithVault(c.Context(), sess, backup.Options{AnySigner: true}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
				return runVaultStatus(ctx, sess, v, cfg)
			})
		},
	}
	ofVelero.addFlags(c)
	return c
}

func runVaultStatus(ctx context.Context, sess *session.Session, v *backup.Vault, cfg cluster.Config) error {
	s, err := v.Status(ctx, time.Now())
	if err != nil {
		return err
	}
	log, err := backups.LogStatus(ctx, sess.Workflow(), v, cfg)
	if err != nil {
		return err
	}
	for _, l := range log {
		s.OK = s.OK && l.State == raftlog.UpToDate
	}
	switch sess.UI.Format {
	case "prometheus":
		sess.UI.Raw(append(metrics.Vault(s), metrics.Log(log)...).Text())
	case "json":
		sess.UI.JSON("VaultStatus", VaultStatusDocument{s.Clusters, v.Objectives, s.OK, problemLines(sess.UI, s.Problems), log, veleroBackups(ctx, sess, cfg)})
	default:
		for _, b := range veleroBackups(ctx, sess, cfg) {
			sess.UI.Linef("%s", b.Text(time.Now()))
		}
		showVaultStatus(sess.UI, v, s, log)
	}
	return exit.IfFindings(!s.OK, nil)
}

// veleroBackups lists Velero's backups. Its timeout is short, so that a cluster that is down does
// not delay the vault's status.
func veleroBackups(ctx context.Context, sess *session.Session, cfg cluster.Config) []volumes.VeleroBackup {
	if len(cfg.APIServers()) == 0 {
		return nil
	}
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return nil
	}
	defer fleet.Close()
	ctx, cancel := timelimit.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	all, err := fleet.Velero(ctx)
	if err != nil && sess.UI.Format == "text" {
		sess.UI.Linef("Cannot tell whether Velero has backups: no API server responded in time.")
	}
	return all
}

func showVaultStatus(ui *console.UI, v *backup.Vault, s backup.Status, log []raftlog.Status) {
	for _, c := range s.Clusters {
		if c.Newest.Backup != "" {
			ui.Printf("cluster %s\n", cmp.Or(c.Cluster.Name, c.Cluster.Key()))
		}
		t := console.Sheet{Lang: ui.OutputLanguage()}
		backupRows(&t, i18n.Textf("newest"), c.Newest)
		backupRows(&t, i18n.Textf("newest proven"), c.Proven)
		backupRows(&t, i18n.Textf("newest offline"), c.LastOffline)
		ui.Printf("%s", t.String())
		showUnmetObjectives(ui, c)
	}
	for _, l := range log {
		for _, line := range backup.LogText(l) {
			ui.Linef("%s", line)
		}
	}
	serious := slices.DeleteFunc(slices.Clone(s.Problems), func(p vault.Problem) bool { return p.Code == vault.TargetDown })
	printVaultProblems(ui, serious)
	verdict := i18n.Textf("OK: every objective is met")
	if !s.OK {
		verdict = i18n.Textf("NOT OK")
	}
	ui.Printf("%s (%s)\n", verdict, describeObjectives(v.Objectives))
}

// showUnmetObjectives prints the unmet objectives, and which backup each one concerns.
func showUnmetObjectives(ui *console.UI, c retention.Status) {
	newest, proven := ui.Sprintf("newest backup: "), ui.Sprintf("newest proven backup: ")
	if c.Newest.Backup == c.Proven.Backup {
		newest, c.Proven.Missing = "", nil // it is the same backup, so report it once
	}
	showNotes := func(prefix string, notes []catalog.Note) {
		for _, n := range noteLines(ui, notes) {
			ui.Printf("MISSING  %s%s\n", prefix, n.Text)
		}
	}
	showNotes("", c.Lacks)
	showNotes(newest, c.Newest.Missing)
	showNotes(proven, c.Proven.Missing)
}

func backupRows(t *console.Sheet, what i18n.Text, s retention.BackupStatus) {
	if s.Backup == "" {
		t.Row(what, "none")
		return
	}
	t.Row(what, "%s, %s old", s.Backup, i18n.Ago(s.Age))
	t.Row(i18n.Text{}, "%d {copy|copies} on %d {medium|media} (%s); offsite %d, offline %d, locked %d", len(s.Copies), len(s.Media), strings.Join(s.Copies, ", "),
		s.Offsite, s.Offline, s.Immutable)
}

func describeObjectives(o retention.Objectives) i18n.Text {
	return i18n.Textf("objectives: %d {copy|copies}, %d {medium|media}, %d offsite, %d offline; newest within %s, proven within %s", o.Copies, o.Media, o.Offsite, o.Offline,
		i18n.Ago(o.RPO), i18n.Ago(o.ProofAge))
}
