package config

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
)

func (j *judge) hooks() {
	if _, known := j.cfg.Host(j.cfg.Hooks.Host); j.cfg.Hooks.Host != "" && !known {
		j.add([]any{"hooks", "host"}, "%q is not among the hosts", j.cfg.Hooks.Host)
	}
	j.hook("fence", j.cfg.Hooks.Fence)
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
