package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/volumes"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/policy"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// statusDocument is how a vault stands.
type statusDocument struct {
	Clusters []policy.Status `json:"clusters"`
	// Objectives are what it is judged by.
	Objectives policy.Objectives `json:"objectives"`
	// OK is true when every objective is met and nothing is wrong.
	OK       bool          `json:"ok"`
	Problems []problemLine `json:"problems"`
	// Log is how the shipped log stands on each target; absent where none is shipped.
	Log []raftlog.Standing `json:"log,omitempty"`
	// Velero are its newest backups, where an API server told them in time. They are not judged.
	Velero []volumes.VeleroBackup `json:"velero,omitempty"`
}

func (a *app) vaultStatusCommand(o *vaultFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Judge the vault by 3-2-1 and by the age that salvor.yaml allows",
		Long: `Status says of the newest backup and of the newest proven one: copies, media,
offsite, offline, under a lock, age; and what is missing. It exits with 0 only
if nothing is, and with 3 otherwise: fit for cron. -o prometheus writes metrics.
Where the log is shipped, it has to be current on every target, and readable
from the newest backup on. The newest backup must be of the expected cluster.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.withVault(c.Context(), o, backup.Options{}, []string{"text", "json", "prometheus"}, a.vaultStatus)
		},
	}
}

func (a *app) vaultStatus(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
	s, err := v.Status(ctx, time.Now())
	if err != nil {
		return err
	}
	log, err := a.workflow().LogStatus(ctx, v, cfg)
	if err != nil {
		return err
	}
	for _, l := range log {
		s.OK = s.OK && l.State == raftlog.UpToDate
	}
	switch a.output {
	case "prometheus":
		if err := a.say("%s", s.Metrics()+backup.LogMetrics(log)); err != nil {
			return err
		}
	case "json":
		if err := report.JSON(a.out, "VaultStatus", statusDocument{s.Clusters, v.Objectives, s.OK, a.problemLines(s.Problems), log, a.velero(ctx, cfg)}); err != nil {
			return err
		}
	default:
		for _, b := range a.velero(ctx, cfg) {
			fmt.Fprintln(a.out, cluster.PrintableLine(b.Text(time.Now()).In(a.language())))
		}
		if err := a.showStatus(v, s, log); err != nil {
			return err
		}
	}
	if !s.OK {
		return errFindings
	}
	return nil
}

// velero asks for its backups, briefly: the vault's state must not wait for a dead cluster.
func (a *app) velero(ctx context.Context, cfg cluster.Config) []volumes.VeleroBackup {
	if len(cfg.APIServers()) == 0 {
		return nil
	}
	fleet, err := a.workflow().Fleet(cfg)
	if err != nil {
		return nil
	}
	defer fleet.Close()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	all, err := fleet.Velero(ctx)
	if err != nil && a.output == "text" {
		fmt.Fprintln(a.out, a.words("velero.unknown"))
	}
	return all
}

func (a *app) showStatus(v *backup.Vault, s backup.Status, log []raftlog.Standing) error {
	for _, c := range s.Clusters {
		name := c.Cluster.Name
		if name == "" {
			name = c.Cluster.Key()
		}
		if c.Newest.Backup != "" {
			if err := a.say("cluster %s\n", name); err != nil {
				return err
			}
		}
		var t sheet
		for _, row := range []struct {
			what string
			of   policy.Standing
		}{{"newest", c.Newest}, {"newest proven", c.Proven}, {"newest offline", c.LastOffline}} {
			t.standing(row.what, row.of)
		}
		if err := a.say("%s", t.String()); err != nil {
			return err
		}
		if err := a.missing(c); err != nil {
			return err
		}
	}
	for _, l := range log {
		for _, line := range backup.LogText(l) {
			fmt.Fprintln(a.out, cluster.PrintableLine(line.In(a.language())))
		}
	}
	var serious []vault.Problem
	for _, p := range s.Problems {
		if p.Code != vault.TargetDown {
			serious = append(serious, p)
		}
	}
	a.warn(serious)
	verdict := "OK: every objective is met"
	if !s.OK {
		verdict = "NOT OK"
	}
	return a.say("%s (%s)\n", verdict, objectives(v.Objectives))
}

// missing says what is missing, and to which backup if it is one's.
func (a *app) missing(c policy.Status) error {
	newest, proven := "the newest: ", "the newest proven: "
	if c.Newest.Backup == c.Proven.Backup {
		newest, c.Proven.Missing = "", nil // one backup, said once
	}
	for _, of := range []struct {
		what  string
		notes []noteLine
	}{{"", a.noteLines(c.Lacks)}, {newest, a.noteLines(c.Newest.Missing)}, {proven, a.noteLines(c.Proven.Missing)}} {
		for _, n := range of.notes {
			if err := a.say("MISSING  %s%s\n", of.what, n.Text); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *sheet) standing(what string, s policy.Standing) {
	if s.Backup == "" {
		t.row(what, "none")
		return
	}
	t.row(what, "%s, %s old", s.Backup, i18n.Ago(s.Age))
	t.row("", "%d copies on %d media (%s); offsite %d, offline %d, under a lock %d", len(s.Copies), len(s.Media), strings.Join(s.Copies, ", "),
		s.Offsite, s.Offline, s.Immutable)
}

func objectives(o policy.Objectives) string {
	return fmt.Sprintf("wanted: %d copies, %d media, %d offsite, %d offline; newest within %s, proven within %s", o.Copies, o.Media, o.Offsite, o.Offline,
		i18n.Ago(o.RPO), i18n.Ago(o.ProofAge))
}
