package command

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

// showProtectSettings prints what the agents will do, which the plan's steps do not say.
func showProtectSettings(ui *console.UI, s *protect.Setup) error {
	cfg := s.Config
	var locations []string
	for _, t := range cfg.Vault.Targets {
		locations = append(locations, protect.Location(t))
	}
	ui.Printf("Cluster   %s\nTargets   %s\n", cluster.PrintableLine(cfg.Cluster), cluster.PrintableLine(strings.Join(locations, ", ")))
	if cfg.Backup.Schedule == protect.DefaultSchedule {
		ui.Printf("Backups   hourly\n")
	} else {
		ui.Printf("Backups   %s (UTC)\n", cfg.Backup.Schedule)
	}
	if every := time.Duration(cfg.Vault.Log.Every); every > 0 {
		ui.Printf("Log       shipped every %s\n", every)
	}
	showForecast(ui, *cfg.Vault, s.Forecast)
	if cfg.Backup.WebhookFile == "" {
		ui.Printf("Alerts    none; to get them, add --webhook URL\n")
	} else {
		ui.Printf("Alerts    sent in the format %s\n", cmp.Or(cfg.Backup.WebhookFormat, protect.OwnFormat))
	}
	for _, key := range s.AccessKeys {
		ui.Printf("S3 key    %s\n", key)
	}
	if period := time.Duration(cfg.Vault.LockFor); period > 0 {
		ui.Printf("Lock      backups on targets with object lock cannot be deleted for %s\n", i18n.Ago(period))
	}
	if cfg.Managed != nil {
		showManaged(ui, *cfg.Managed)
	} else if !cfg.Backup.Unproven {
		ui.Printf("Nodes     get the storage credentials, and their own key to test the backups\n")
	}
	if s.HasNewRecoveryKey() {
		ui.Printf("New key   %s\n", shortPath(cfg.Vault.Identity))
	}
	return ui.Printf("\n")
}

// showForecast prints the retention, and what it will cost in space and requests.
func showForecast(ui *console.UI, v cluster.Vault, f protect.Forecast) {
	span := func(d time.Duration) string {
		text, _ := cluster.Span(d).MarshalText() // never fails
		return strings.Replace(string(text), "h0m0s", "h", 1)
	}
	var tiers []i18n.Text
	for _, t := range backup.Policy(v).Tiers {
		if t.Every == 0 {
			tiers = append(tiers, i18n.Textf("all for %s", span(t.For)))
		} else {
			tiers = append(tiers, i18n.Textf("one per %s for %s", span(t.Every), span(t.For)))
		}
	}
	if f.Shortened {
		tiers = append(tiers, i18n.Textf("chosen to fit the disk (vault.tiers)"))
	}
	ui.Printf("Kept      %s\n", i18n.Join(tiers, "; "))
	if f.Bytes > 0 {
		ui.Printf("Space     about %s on each target, for %d {backup|backups} of a %s db\n", i18n.Size(f.Bytes), f.Backups, i18n.Size(f.DBBytes))
	}
	if f.Tightest != "" {
		ui.Printf("          %s has %s available, apart from a reserve for etcd and the kubelet\n", cluster.PrintableLine(f.Tightest), i18n.Size(f.Room))
		if f.Bytes > f.Room {
			ui.Printf("          a directory with too little space keeps fewer of the older backups\n")
		}
	}
	if slices.ContainsFunc(v.Targets, func(t cluster.VaultTarget) bool { return t.S3 != nil }) {
		millions := func(n int64) string { return strconv.FormatFloat(float64(n)/1e6, 'f', 2, 64) }
		ui.Printf("Requests  about %s million PUT and LIST and %s million GET a month for each bucket\n", millions(f.Writes), millions(f.Reads))
	}
}

func showManaged(ui *console.UI, m cluster.Managed) {
	ui.Printf("API       %s\n", cluster.PrintableLine(m.Server))
	switch m.Agent {
	case cluster.AgentDeployment:
		ui.Printf("Agent     a Deployment of %s, which can read all objects, including Secrets\n", cluster.PrintableLine(m.Image))
	case cluster.AgentSystemd:
		ui.Printf("Agent     a systemd unit on this machine\n")
	default:
		ui.Printf("Agent     started by you; a systemd unit needs root, and a Deployment needs --image\n")
	}
}

// showProtectResult checks the newest backup from this machine, and prints what is left for the operator to do.
func showProtectResult(ctx context.Context, ui *console.UI, s *protect.Setup, planRan bool) error {
	newest, err := s.CheckNewest(ctx)
	if err != nil {
		return err
	}
	if s.Mode() == cluster.AgentManual {
		ui.Printf("\nThe newest backup is %s. Scheduled backups and alerts need this command to keep running:\n  salvor setup agent --config %s\n\n", newest.ID, cmdline.QuoteShell(s.AgentConfigPath()))
	} else if planRan && s.OnlyOnNodes {
		ui.Printf("\nCluster %s is backed up, but would NOT survive the loss of its nodes. Its newest backup is %s.\n", cluster.PrintableLine(s.Config.Cluster), newest.ID)
	} else if planRan {
		ui.Printf("\nCluster %s is protected. Its newest backup is %s.\n", cluster.PrintableLine(s.Config.Cluster), newest.ID)
	} else {
		ui.Printf("The agents are up to date. The newest backup is %s.\n", newest.ID)
	}
	for _, missing := range newest.Missing {
		ui.Progressf("warning: %s", missing)
	}
	if newest.KeyUnrecorded != nil {
		ui.Progressf("warning: %s", newest.KeyUnrecorded)
	}
	if newest.SignerUnrecorded != nil {
		ui.Progressf("warning: %s", newest.SignerUnrecorded)
	}
	if newest.KeyTested {
		ui.Printf("  Keep a copy of %s away from the cluster and this machine.\n", shortPath(cmp.Or(s.Config.Vault.Identity, s.Config.Vault.PassphraseFile)))
	}
	if newest.KeyOnNode {
		ui.Printf("  Test that copy on another machine, with the command on the recovery sheet.\n")
	} else if newest.KeyTested {
		ui.Printf("  Before you delete the file here, test that copy with the command on the recovery sheet.\n")
	} else if !s.Config.Vault.Plain {
		ui.Printf("  Test your private key: salvor vault key check --identity KEY\n")
	}
	return ui.Printf("  Print the recovery sheet, %s.\nNext: salvor status\n", shortPath(s.SheetPath()))
}

// shortPath omits the current directory from a path.
func shortPath(path string) string {
	if dir, err := os.Getwd(); err == nil {
		path = strings.TrimPrefix(path, dir+"/")
	}
	return cluster.PrintableLine(path)
}
