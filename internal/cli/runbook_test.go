package cli

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// commandsOf returns the salvor commands in a runbook, as a shell splits them, and checks that each
// is valid.
func commandsOf(t *testing.T, cfg cluster.Config, lang i18n.Language) (lines string) {
	t.Helper()
	var page strings.Builder
	check(t, report.Runbook{Config: cfg}.Page(report.Options{Lang: lang}).Markdown(&page))
	for _, found := range regexp.MustCompile("`salvor ([^`]+)`").FindAllStringSubmatch(page.String(), -1) {
		if found[1] == "setup init --ssh-key" { // only mentions a flag
			continue
		}
		out, err := exec.Command("sh", "-c", `printf '%s\n' `+found[1]).Output()
		check(t, err)
		words := strings.Split(strings.TrimSpace(string(out)), "\n")
		commandOf(t, words)
		lines += strings.Join(words, " ") + "\n"
	}
	return lines
}

func TestCommandsOfTheRunbook(t *testing.T) {
	cfg, err := config.Load("../config/testdata/full.yaml")
	check(t, err)
	cfg.Cluster, cfg.Heal.May, cfg.Power.UPS = "Li's `prod` $x", cluster.Repairs(), "ups@localhost"
	cfg.Vault = &cluster.Vault{Targets: []cluster.VaultTarget{{Dir: "/mnt/a b"}}}
	cfg.Vault.Log.Every = 1
	const from = " --target /mnt/a b --identity KEY.txt"
	for _, lang := range []i18n.Language{i18n.English, i18n.Chinese} {
		got := commandsOf(t, cfg, lang)
		for _, want := range []string{"init --name Li's `prod` $x --host ops@10.0.0.1 ", "--state-dir /srv/b", "--address a=ops@10.0.0.1 ", "--address c=ops@10.0.0.3:2222",
			"new-ca --source vault:newest" + from, "timeline" + from, "heal off", "standby takeover", "drill" + from} {
			if !strings.Contains(got, want) {
				t.Errorf("%s: no %q among\n%s", lang, want, got)
			}
		}
	}
	cfg.Vault.PassphraseFile = "/etc/salvor/passphrase"
	if got := commandsOf(t, cfg, i18n.English); strings.Contains(got, "--identity") {
		t.Errorf("got --identity although the vault uses a passphrase:\n%s", got)
	}
}
