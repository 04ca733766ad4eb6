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

func (v *validator) checkHooks() {
	if _, known := v.cfg.Host(v.cfg.Hooks.Host); v.cfg.Hooks.Host != "" && !known {
		v.add([]any{"hooks", "host"}, "unknown host %q", v.cfg.Hooks.Host)
	}
	v.checkHook("fence", v.cfg.Hooks.Fence)
	v.checkHook("powerOn", v.cfg.Hooks.PowerOn)
	v.checkHook("replace", v.cfg.Hooks.Replace)
	create := v.cfg.Hooks.CreateVolume
	lacks := func(placeholder string) bool { return !strings.Contains(strings.Join(create, " "), placeholder) }
	if len(create) > 0 && (lacks("{snapshot}") || lacks("{zone}") || lacks("{volume}")) {
		v.add([]any{"hooks", "createVolume"}, "must use %s; the last lets a repeated run find the disk that it has already created", "{snapshot}, {zone}, {volume}")
	}
}

// checkHook rejects a command that has no placeholder for the host, and so would do the same for every
// host.
func (v *validator) checkHook(name string, command []string) {
	if len(command) > 0 && !regexp.MustCompile(`\{(node|address|providerID)\}`).MatchString(strings.Join(command, " ")) {
		v.add([]any{"hooks", name}, `must identify the host with "{node}", "{address}" or "{providerID}"`)
	}
}

func (v *validator) checkApplications() {
	names := map[string]int{}
	for i, a := range v.cfg.Applications {
		path := []any{"applications", i}
		v.checkName(subPath(path, "name"), "application", a.Name, names, i)
		if a.Namespace == "" || a.Selector == "" {
			v.add(path, "namespace and selector are required to find its pods, such as selector: app=db")
		}
		if a.Priority < 0 || a.Timeout < 0 {
			v.add(path, "priority and timeout must not be negative")
		}
		switch a.Kind {
		case cluster.AppPostgreSQL, cluster.AppMySQL, cluster.AppMariaDB:
		case cluster.AppHTTP:
			if a.Port < 1 || a.Port > 65535 {
				v.add(subPath(path, "port"), "kind http requires the pod's port, from 1 to 65535")
			}
		case cluster.AppCommand:
			if len(a.Command) == 0 {
				v.add(subPath(path, "command"), "is required for kind command")
			}
		default:
			v.add(subPath(path, "kind"), "unknown kind %q: use postgresql, mysql, mariadb, http or command", a.Kind)
		}
	}
}

func (v *validator) checkWatchAndContacts() {
	if every := time.Duration(v.cfg.Watch.Every); every != 0 && (every < time.Second || every > 10*time.Minute) {
		v.add([]any{"watch", "every"}, "must be between 1s and 10m; 1m is a good default")
	}
	known := []cluster.WebhookFormat{"", cluster.Alertmanager, cluster.Slack, cluster.DingTalk, cluster.Feishu, cluster.WeCom, cluster.Teams, cluster.PagerDuty}
	if b := v.cfg.Backup; b != nil && !slices.Contains(known, b.WebhookFormat) {
		v.add([]any{"backup", "webhookFormat"}, "unknown format %q: use one of %v", b.WebhookFormat, known[1:])
	}
	for i, c := range v.cfg.Runbook.Contacts {
		if c.Name == "" || c.Reach == "" {
			v.add([]any{"runbook", "contacts", i}, "name and reach are required")
		}
	}
}

// checkUnattended checks the settings for work without an operator: drills, power events and self-healing.
func (v *validator) checkUnattended() {
	if _, err := cron.Parse(v.cfg.Drill.Schedule); err != nil && v.cfg.Drill.Schedule != "" {
		v.add([]any{"drill", "schedule"}, "%v", err)
	}
	p, h := v.cfg.Power, v.cfg.Heal
	if p.UPS != "" && !regexp.MustCompile(`^[\w.-]+@([\w.-]+|\[[\w:]+\])(:\d+)?$`).MatchString(p.UPS) {
		v.add([]any{"power", "ups"}, "must be NAME@HOST, such as ups@localhost")
	}
	powerOn := v.cfg.Hooks.PowerOn
	hasHookHost := v.cfg.Hooks.Host != "" || slices.ContainsFunc(v.cfg.Hosts, func(h cluster.Host) bool { return h.Via == cluster.ViaLocal })
	if len(powerOn) > 0 && (strings.Contains(strings.Join(powerOn, " "), "{providerID}") || !hasHookHost) {
		v.add([]any{"hooks", "powerOn"}, "runs while the cluster is off, so it cannot use {providerID} and needs a host that stays on, such as {name: desk, via: local}")
	}
	if p.Margin < 0 || p.Flicker < 0 {
		v.add([]any{"power"}, "margin and flicker must not be negative")
	}
	for i, r := range h.May {
		if lacks := repairProblem(v.cfg, r); !lacks.IsZero() {
			v.add([]any{"heal", "may", i}, "%s", lacks)
		}
	}
	if len(h.May) > 0 && h.ApprovedBy == "" {
		v.add([]any{"heal", "approvedBy"}, "is required: who approved these repairs, to be recorded in each journal")
	}
	if every := h.Every.Or(time.Minute); h.PerDay < 0 || h.GoneAfter < 0 || time.Duration(h.GoneAfter) > 12*time.Hour || every < time.Second || every > 10*time.Minute {
		v.add([]any{"heal"}, "every must be between 1s and 10m, goneAfter must be at most 12h, and no value may be negative")
	}
}

func (v *validator) checkStandbyAndBalancer() {
	s, b := v.cfg.Standby, v.cfg.Balancer
	if s != (cluster.Standby{}) && (!filepath.IsAbs(strings.TrimPrefix(s.Of, "~")) || s.Every < 0) {
		v.add([]any{"standby"}, "of must be the absolute path of the primary's salvor.yaml, and every must not be negative")
	}
	for i, name := range b.Hosts {
		if _, known := v.cfg.Host(name); !known {
			v.add([]any{"balancer", "hosts", i}, "unknown host %q", name)
		}
	}
	if (len(b.Hosts) == 0) != (b.Backend == "") {
		v.add([]any{"balancer"}, "hosts and backend (the name of the HAProxy backend) must be set together")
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
