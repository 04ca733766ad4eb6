package protect

import (
	"cmp"
	"encoding/json"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// The defaults of a protected cluster.
const (
	DefaultSchedule = "17 * * * *"
	defaultListen   = "127.0.0.1:9379"
	agentPort       = "9380"
)

// clone returns a deep copy of a configuration.
func clone(cfg cluster.Config) (copied cluster.Config) {
	b, _ := json.Marshal(cfg) // every plan stores one in this way
	_ = json.Unmarshal(b, &copied)
	return copied
}

// adoptInstalled takes the installed agents' settings. The hosts stay as this machine reaches them.
func (s *Setup) adoptInstalled() {
	if s.Config.Managed != nil {
		s.adoptManaged()
		return
	}
	own, cfg := s.Config, clone(s.installed)
	cfg.Identity = cmp.Or(cfg.Identity, own.Identity)
	for i, installed := range cfg.Hosts {
		if h, ok := own.Host(installed.Name); ok {
			h.Agent, h.Zone = installed.Agent, cmp.Or(h.Zone, installed.Zone)
			cfg.Hosts[i] = h
		} else if installed.Agent != "" {
			cfg.Hosts[i].Gone = true // it is no longer part of the control plane
		}
	}
	if own.Vault != nil {
		s.keepAccess(cfg.Vault, *own.Vault)
	}
	s.Config = WithNewHosts(cfg, own)
}

// keepAccess adds to the agents' vault the keys with which the operator reads it. A place that a recovery has
// read from need not be one for new backups.
func (s *Setup) keepAccess(v *cluster.Vault, own cluster.Vault) {
	v.Identity, v.Trusted = cmp.Or(own.Identity, v.Identity), appendNew(v.Trusted, own.Trusted...)
	for _, t := range own.Targets {
		if !slices.ContainsFunc(v.Targets, func(known cluster.VaultTarget) bool { return Location(known) == Location(t) }) {
			s.warnings = append(s.warnings, i18n.Textf("%s is none of the agents' targets. To store backups there too, pass it with --target.", Location(t)))
		}
	}
}

// isFromRecovery reports whether a configuration has only what was discovered, and a way to read the backups.
func isFromRecovery(cfg cluster.Config) bool {
	if !cfg.Vault.OnlyReads() {
		return false
	}
	return reflect.DeepEqual(cfg, cluster.Config{Cluster: cfg.Cluster, Identity: cfg.Identity, Hosts: cfg.Hosts, Members: cfg.Members, Client: cfg.Client,
		Kubernetes: cfg.Kubernetes, Snapshots: cfg.Snapshots, Vault: &cluster.Vault{Targets: cfg.Vault.Targets, Identity: cfg.Vault.Identity, Trusted: cfg.Vault.Trusted}})
}

// WithNewHosts returns cfg with those hosts of discovered that it lacks, and their members and nodes.
func WithNewHosts(cfg, discovered cluster.Config) cluster.Config {
	cfg = clone(cfg)
	for _, h := range discovered.Hosts {
		members := slices.DeleteFunc(slices.Clone(discovered.Members), func(m cluster.Member) bool { return m.Host != h.Name })
		renamed := slices.ContainsFunc(members, func(m cluster.Member) bool { return cluster.SharesURL(m.PeerURLs, cfg.PeerURLs()) })
		if _, known := cfg.Host(h.Name); known || renamed {
			continue
		}
		cfg.Hosts, cfg.Members = append(cfg.Hosts, h), append(cfg.Members, members...)
		if n, ok := discovered.Node(h.Name); ok {
			cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, n)
		}
	}
	return cfg
}

// applySettings sets the schedule, the webhook and the agents' addresses.
func (s *Setup) applySettings(r Request) error {
	cfg := &s.Config
	// Later runs leave these alone, so that the operator can turn them off.
	if isFirstRun(*cfg) {
		if cfg.Managed == nil {
			cfg.Vault.Log.Every = cmp.Or(cfg.Vault.Log.Every, cluster.Span(time.Second))
		}
		cfg.Watch.Every = cmp.Or(cfg.Watch.Every, cluster.Duration(time.Minute))
	}
	if r.LogEvery != nil {
		if cfg.Managed != nil {
			return i18n.Errorf("--log-every: a managed cluster has no log to ship; use --schedule for more frequent backups")
		}
		cfg.Vault.Log.Every = cluster.Span(*r.LogEvery)
	}
	cfg.Runbook.KeyPlace = cmp.Or(r.KeyPlace, cfg.Runbook.KeyPlace)
	cfg.Backup = cmp.Or(cfg.Backup, &cluster.Backup{})
	b := cfg.Backup
	b.Schedule, b.Listen, b.PeerKey = cmp.Or(r.Schedule, b.Schedule, DefaultSchedule), cmp.Or(b.Listen, defaultListen), ""
	if r.Webhook != "" {
		if err := s.setWebhook(r.Webhook); err != nil {
			return err
		}
	}
	b.WebhookFormat = cmp.Or(r.WebhookFormat, b.WebhookFormat)
	if b.WebhookFormat == OwnFormat {
		b.WebhookFormat = ""
	}
	for i, h := range cfg.Hosts {
		switch {
		case h.Gone || !cfg.IsControlPlane(h.Name) || cfg.Managed != nil:
			cfg.Hosts[i].Agent = ""
		case h.Agent == "":
			cfg.Hosts[i].Agent = net.JoinHostPort(clusterAddress(*cfg, h), agentPort)
		}
	}
	return nil
}

// isFirstRun reports whether cfg lacks the addresses that every run fills in.
func isFirstRun(cfg cluster.Config) bool {
	if cfg.Managed != nil {
		return cfg.Backup == nil || cfg.Backup.Listen == ""
	}
	return !slices.ContainsFunc(cfg.Hosts, func(h cluster.Host) bool { return h.Agent != "" })
}

// OwnFormat requests Salvor's own JSON for a webhook, whatever its URL.
const OwnFormat cluster.WebhookFormat = "json"

// setWebhook sets the webhook, unless it already has this URL. Its file may then hold a signing secret too.
func (s *Setup) setWebhook(address string) error {
	format, err := WebhookFormat(address)
	if err != nil {
		return err
	}
	b := s.Config.Backup
	if b.WebhookFile != "" {
		current, _ := s.readKey(webhookFile, &b.WebhookFile) // an unreadable file is replaced
		if first, _, _ := strings.Cut(string(current), "\n"); strings.TrimSpace(first) == address {
			return nil
		}
	}
	b.WebhookFile, b.WebhookFormat = s.addKey(webhookFile, []byte(address+"\n")), cmp.Or(format, b.WebhookFormat)
	return nil
}

// WebhookFormat validates a webhook's URL, and returns the format of the service that it belongs to. The
// error does not include the URL, which is a secret.
func WebhookFormat(address string) (cluster.WebhookFormat, error) {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return "", i18n.Errorf("invalid webhook: expected an https:// or http:// URL")
	}
	return notify.FormatOf(u), nil
}

// clusterAddress returns the name or IP address at which the other hosts reach a host.
func clusterAddress(cfg cluster.Config, h cluster.Host) string {
	var urls []string
	for _, m := range cfg.Members {
		if m.Host == h.Name {
			urls = append(urls, m.PeerURLs...)
		}
	}
	n, _ := cfg.Node(h.Name)
	for _, text := range append(urls, n.API) {
		if u, err := url.Parse(text); err == nil && u.Host != "" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
			return u.Hostname()
		}
	}
	if route, err := sshconfig.Default().Resolve(h.Address, h.Jump, ""); err == nil {
		return route.Address.Host
	}
	return h.Name
}

// warnAboutReplaced warns about what the installed agents use and the new ones will not.
func (s *Setup) warnAboutReplaced() {
	var manual, targets []string
	for _, a := range s.agents {
		if a.Running && !slices.Contains(a.Removable, agentsetup.UnitFile) {
			manual = append(manual, a.Host.Name)
		}
	}
	old, next := cmp.Or(s.installed.Vault, &cluster.Vault{}), s.Config.Vault
	for _, t := range old.Targets {
		if _, kept := findTarget(next.Targets, t); !kept {
			targets = append(targets, Location(t))
		}
	}
	keys := slices.DeleteFunc(slices.Concat(old.Recipients, old.Trusted), func(key string) bool {
		return slices.Contains(next.Recipients, key) || slices.Contains(next.Trusted, key)
	})
	if len(manual) > 0 {
		s.warnings = append(s.warnings, i18n.New("warning.other-agent",
			"This replaces the manually installed agent on %s. To keep its vault and keys, pass its salvor.yaml with --config.",
			strings.Join(manual, ", ")))
	}
	if len(targets) > 0 {
		s.warnings = append(s.warnings, i18n.New("warning.target-dropped",
			"Backups no longer go to %s. Those already there are kept.", strings.Join(targets, ", ")))
	}
	if len(keys) > 0 {
		s.warnings = append(s.warnings, i18n.New("warning.key-dropped",
			"The agents stop using these keys, which are not in salvor.yaml: %s", strings.Join(keys, ", ")))
	}
}
