package config

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
)

func (j *judge) hooks() {
	if _, known := j.cfg.Host(j.cfg.Hooks.Host); j.cfg.Hooks.Host != "" && !known {
		j.add([]any{"hooks", "host"}, "%q is not among the hosts", j.cfg.Hooks.Host)
	}
	j.hook("fence", j.cfg.Hooks.Fence)
	j.hook("powerOn", j.cfg.Hooks.PowerOn)
	j.hook("replace", j.cfg.Hooks.Replace)
}

// hook refuses a command that would do the same whichever machine is meant.
func (j *judge) hook(name string, command []string) {
	if len(command) > 0 && !regexp.MustCompile(`\{(node|address|providerID)\}`).MatchString(strings.Join(command, " ")) {
		j.add([]any{"hooks", name}, `it does not say which machine: give it "{node}", "{address}" or "{providerID}"`)
	}
}

func (j *judge) applications() {
	names := map[string]int{}
	for i, a := range j.cfg.Applications {
		path := []any{"applications", i}
		j.name(at(path, "name"), "application", a.Name, names, i)
		if a.Namespace == "" || a.Selector == "" {
			j.add(path, "namespace and selector are needed to find its pods, such as selector: app=db")
		}
		if a.Priority < 0 || a.Timeout < 0 {
			j.add(path, "priority and timeout must not be negative")
		}
		switch a.Kind {
		case cluster.AppPostgreSQL, cluster.AppMySQL, cluster.AppMariaDB:
		case cluster.AppHTTP:
			if a.Port < 1 || a.Port > 65535 {
				j.add(at(path, "port"), "kind http needs the pod's port, 1 to 65535")
			}
		case cluster.AppCommand:
			if len(a.Command) == 0 {
				j.add(at(path, "command"), "kind command needs one")
			}
		default:
			j.add(at(path, "kind"), "%q is not known: use postgresql, mysql, mariadb, http or command", a.Kind)
		}
	}
}

func (j *judge) watch() {
	if every := time.Duration(j.cfg.Watch.Every); every != 0 && (every < time.Second || every > 10*time.Minute) {
		j.add([]any{"watch", "every"}, "must be from 1s to 10m; 1m suits most")
	}
	known := []cluster.WebhookFormat{"", cluster.Alertmanager, cluster.Slack, cluster.DingTalk, cluster.Feishu, cluster.WeCom}
	if b := j.cfg.Backup; b != nil && !slices.Contains(known, b.WebhookFormat) {
		j.add([]any{"backup", "webhookFormat"}, "%q is not known: use one of %v", b.WebhookFormat, known[1:])
	}
	for i, c := range j.cfg.Runbook.Contacts {
		if c.Name == "" || c.Reach == "" {
			j.add([]any{"runbook", "contacts", i}, "a name and a way to reach it are needed")
		}
	}
}

func (j *judge) unattended() {
	if _, err := cron.Parse(j.cfg.Drill.Schedule); err != nil && j.cfg.Drill.Schedule != "" {
		j.add([]any{"drill", "schedule"}, "%v", err)
	}
	p, h := j.cfg.Power, j.cfg.Heal
	if p.UPS != "" && !regexp.MustCompile(`^[\w.-]+@([\w.-]+|\[[\w:]+\])(:\d+)?$`).MatchString(p.UPS) {
		j.add([]any{"power", "ups"}, "write it as NAME@HOST, such as ups@localhost")
	}
	if on := j.cfg.Hooks.PowerOn; len(on) > 0 && (strings.Contains(strings.Join(on, " "), "{providerID}") ||
		j.cfg.Hooks.Host == "" && !slices.ContainsFunc(j.cfg.Hosts, func(h cluster.Host) bool { return h.Via == cluster.ViaLocal })) {
		j.add([]any{"hooks", "powerOn"}, "it runs while the cluster is off: so it knows no {providerID}, and needs a host that stays on, such as {name: desk, via: local}")
	}
	if p.Margin < 0 || p.Flicker < 0 {
		j.add([]any{"power"}, "margin and flicker must not be negative")
	}
	for i, r := range h.May {
		if lacks := repairLacks(j.cfg, r); lacks != "" {
			j.add([]any{"heal", "may", i}, "%s", lacks)
		}
	}
	if len(h.May) > 0 && h.ApprovedBy == "" {
		j.add([]any{"heal", "approvedBy"}, "say who has approved these repairs; it goes into each journal")
	}
	if every := h.Every.Or(time.Minute); h.PerDay < 0 || h.GoneAfter < 0 || time.Duration(h.GoneAfter) > 12*time.Hour || every < time.Second || every > 10*time.Minute {
		j.add([]any{"heal"}, "every is from 1s to 10m, goneAfter at most 12h, and nothing negative")
	}
}

func (j *judge) standby() {
	s, b := j.cfg.Standby, j.cfg.Balancer
	if s != (cluster.Standby{}) && (!filepath.IsAbs(strings.TrimPrefix(s.Of, "~")) || s.Every < 0) {
		j.add([]any{"standby"}, "of is the whole path of the first one's salvor.yaml, and every must not be negative")
	}
	for i, name := range b.Hosts {
		if _, known := j.cfg.Host(name); !known {
			j.add([]any{"balancer", "hosts", i}, "%q is not among the hosts", name)
		}
	}
	if (len(b.Hosts) == 0) != (b.Backend == "") {
		j.add([]any{"balancer"}, "it needs hosts, and the name of HAProxy's backend")
	}
}

// repairLacks says why a repair could not be made with a configuration; mostly empty.
func repairLacks(cfg cluster.Config, r cluster.Repair) string {
	switch {
	case !slices.Contains(cluster.Repairs(), r):
		return fmt.Sprintf("%q is not known: use one of %v", r, cluster.Repairs())
	case r == cluster.OrderMachine && len(cfg.Hooks.Replace) == 0:
		return "it needs hooks.replace"
	case r == cluster.JoinMachine && cfg.Vault == nil:
		return "it needs a vault with the machine's files"
	case r == cluster.FollowPool && len(cfg.Balancer.Hosts) == 0:
		return "it needs balancer.hosts"
	case (r == cluster.JoinMachine || r == cluster.FollowPool) && !slices.Contains(cfg.Heal.May, cluster.OrderMachine):
		return "it needs order-machine beside it"
	}
	return ""
}
