package config

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func (j *validator) hooks() {
	if _, known := j.cfg.Host(j.cfg.Hooks.Host); j.cfg.Hooks.Host != "" && !known {
		j.add([]any{"hooks", "host"}, "unknown host %q", j.cfg.Hooks.Host)
	}
	j.hook("fence", j.cfg.Hooks.Fence)
	j.hook("powerOn", j.cfg.Hooks.PowerOn)
	j.hook("replace", j.cfg.Hooks.Replace)
}

// hook rejects a command that has no placeholder for the host, and so would do the same for every
// host.
func (j *validator) hook(name string, command []string) {
	if len(command) > 0 && !regexp.MustCompile(`\{(node|address|providerID)\}`).MatchString(strings.Join(command, " ")) {
		j.add([]any{"hooks", name}, `must identify the host with "{node}", "{address}" or "{providerID}"`)
	}
}

func (j *validator) applications() {
	names := map[string]int{}
	for i, a := range j.cfg.Applications {
		path := []any{"applications", i}
		j.name(at(path, "name"), "application", a.Name, names, i)
		if a.Namespace == "" || a.Selector == "" {
			j.add(path, "namespace and selector are required to find its pods, such as selector: app=db")
		}
		if a.Priority < 0 || a.Timeout < 0 {
			j.add(path, "priority and timeout must not be negative")
		}
		switch a.Kind {
		case cluster.AppPostgreSQL, cluster.AppMySQL, cluster.AppMariaDB:
		case cluster.AppHTTP:
			if a.Port < 1 || a.Port > 65535 {
				j.add(at(path, "port"), "kind http requires the pod's port, from 1 to 65535")
			}
		case cluster.AppCommand:
			if len(a.Command) == 0 {
				j.add(at(path, "command"), "is required for kind command")
			}
		default:
			j.add(at(path, "kind"), "unknown kind %q: use postgresql, mysql, mariadb, http or command", a.Kind)
		}
	}
}

func (j *validator) watch() {
	if every := time.Duration(j.cfg.Watch.Every); every != 0 && (every < time.Second || every > 10*time.Minute) {
		j.add([]any{"watch", "every"}, "must be between 1s and 10m; 1m is a good default")
	}
	known := []cluster.WebhookFormat{"", cluster.Alertmanager, cluster.Slack, cluster.DingTalk, cluster.Feishu, cluster.WeCom}
	if b := j.cfg.Backup; b != nil && !slices.Contains(known, b.WebhookFormat) {
		j.add([]any{"backup", "webhookFormat"}, "unknown format %q: use one of %v", b.WebhookFormat, known[1:])
	}
	for i, c := range j.cfg.Runbook.Contacts {
		if c.Name == "" || c.Reach == "" {
			j.add([]any{"runbook", "contacts", i}, "name and reach are required")
		}
	}
}

func (j *validator) unattended() {
	if _, err := cron.Parse(j.cfg.Drill.Schedule); err != nil && j.cfg.Drill.Schedule != "" {
		j.add([]any{"drill", "schedule"}, "%v", err)
	}
	p, h := j.cfg.Power, j.cfg.Heal
	if p.UPS != "" && !regexp.MustCompile(`^[\w.-]+@([\w.-]+|\[[\w:]+\])(:\d+)?$`).MatchString(p.UPS) {
		j.add([]any{"power", "ups"}, "must be NAME@HOST, such as ups@localhost")
	}
	if on := j.cfg.Hooks.PowerOn; len(on) > 0 && (strings.Contains(strings.Join(on, " "), "{providerID}") ||
		j.cfg.Hooks.Host == "" && !slices.ContainsFunc(j.cfg.Hosts, func(h cluster.Host) bool { return h.Via == cluster.ViaLocal })) {
		j.add([]any{"hooks", "powerOn"}, "runs while the cluster is off, so it cannot use {providerID} and needs a host that stays on, such as {name: desk, via: local}")
	}
	if p.Margin < 0 || p.Flicker < 0 {
		j.add([]any{"power"}, "margin and flicker must not be negative")
	}
	for i, r := range h.May {
		if lacks := repairProblem(j.cfg, r); !lacks.IsZero() {
			j.add([]any{"heal", "may", i}, "%s", lacks)
		}
	}
	if len(h.May) > 0 && h.ApprovedBy == "" {
		j.add([]any{"heal", "approvedBy"}, "is required: who approved these repairs, to be recorded in each journal")
	}
	if every := h.Every.Or(time.Minute); h.PerDay < 0 || h.GoneAfter < 0 || time.Duration(h.GoneAfter) > 12*time.Hour || every < time.Second || every > 10*time.Minute {
		j.add([]any{"heal"}, "every must be between 1s and 10m, goneAfter must be at most 12h, and no value may be negative")
	}
}

func (j *validator) standby() {
	s, b := j.cfg.Standby, j.cfg.Balancer
	if s != (cluster.Standby{}) && (!filepath.IsAbs(strings.TrimPrefix(s.Of, "~")) || s.Every < 0) {
		j.add([]any{"standby"}, "of must be the absolute path of the primary's salvor.yaml, and every must not be negative")
	}
	for i, name := range b.Hosts {
		if _, known := j.cfg.Host(name); !known {
			j.add([]any{"balancer", "hosts", i}, "unknown host %q", name)
		}
	}
	if (len(b.Hosts) == 0) != (b.Backend == "") {
		j.add([]any{"balancer"}, "hosts and backend (the name of the HAProxy backend) must be set together")
	}
}

// repairProblem returns why a configuration cannot support a repair, or the zero Text.
func repairProblem(cfg cluster.Config, r cluster.Repair) i18n.Text {
	switch {
	case !slices.Contains(cluster.Repairs(), r):
		return i18n.Textf("unknown repair %q: use one of %v", r, cluster.Repairs())
	case r == cluster.OrderMachine && len(cfg.Hooks.Replace) == 0:
		return i18n.Textf("requires hooks.replace")
	case r == cluster.JoinMachine && cfg.Vault == nil:
		return i18n.Textf("requires a vault with the host's files")
	case r == cluster.FollowPool && len(cfg.Balancer.Hosts) == 0:
		return i18n.Textf("requires balancer.hosts")
	case (r == cluster.JoinMachine || r == cluster.FollowPool) && !slices.Contains(cfg.Heal.May, cluster.OrderMachine):
		return i18n.Textf("requires order-machine in the same list")
	}
	return i18n.Text{}
}
