package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

func isClockFinding(c rules.Code) bool { return strings.Contains(string(c), "clock") }

// addFindings adds the selected findings of the diagnosis to the item. It skips findings that are
// caused by another one, unless they raise an alert.
func (s Input) addFindings(i *Item, wanted func(rules.Finding) bool) {
	for _, f := range s.Diagnosis.Findings {
		alarm := slices.ContainsFunc(s.Diagnosis.Alarms(), func(a rules.Finding) bool { return a.Code == f.Code && a.Subject == f.Subject })
		switch {
		case !wanted(f), len(f.CausedBy) > 0 && !alarm:
		case f.Severity == rules.Critical:
			i.note(Fail, f.Text)
		default:
			i.note(Warn, f.Text)
		}
	}
}

func (s Input) checkHealth(i *Item) {
	i.suggest("salvor diagnose")
	d := s.Diagnosis
	unavailable := d.Level.Availability == diagnose.T2 || d.Level.Availability == diagnose.T3 && d.Scenario != diagnose.Unreachable
	if unavailable || d.Scenario == diagnose.NoSpace {
		i.note(Fail, i18n.New("audit.down", "The cluster accepts no writes now. %s Run `salvor diagnose`.", d.Summary))
	}
	s.addFindings(i, func(f rules.Finding) bool { return f.Severity != rules.Info && !isClockFinding(f.Code) })
	for _, t := range s.Diagnosis.Unknown {
		i.note(Unknown, t)
	}
	for _, u := range s.Diagnosis.Unjudged {
		if !u.Skipped && len(s.Diagnosis.Unknown) == 0 && !rules.Has(s.Diagnosis.Findings, rules.ManagedUnreachable, rules.ManagedCredentials) {
			i.unknown(about(u.Subject, u.Explain()))
		}
	}
}

func (s Input) checkClocks(i *Item) {
	s.addFindings(i, func(f rules.Finding) bool { return isClockFinding(f.Code) })
	for _, h := range s.Facts.Hosts {
		if c, _ := s.Facts.Config.Host(h.Name); c.Gone || c.Via == cluster.ViaChild { // a child process shares this host's clock
			continue
		}
		if synchronized := h.Node.Clock.Value.Synchronized; !synchronized.OK {
			why := synchronized.Explain()
			if h.Reached.Why != "" {
				why = h.Reached.Explain()
			} else if h.Node.Clock.Why != "" {
				why = h.Node.Clock.Explain()
			}
			i.unknown(about(h.Name, why))
		} else if !synchronized.Value && i.Grade != Warn { // one warning about clocks is enough
			i.note(Warn, i18n.New("audit.clock", "The clock of %s is not synchronized. Run `timedatectl set-ntp true`.", h.Name))
		}
	}
}

func otherSettingsUnknown() i18n.Text {
	return i18n.New("audit.only-reads", "This salvor.yaml only reads the vault, so the agents' settings and other targets are unknown. `salvor protect` completes it with theirs. If the agents are gone, first get theirs with `salvor vault get --salvor-yaml FILE`.")
}

func (s Input) checkBackups(i *Item) {
	switch b := s.Backups; {
	case s.Facts.Config.Vault == nil:
		i.note(Fail, i18n.New("audit.no-vault", "salvor.yaml has no vault: see `salvor vault init --help`."))
		i.suggest("salvor vault init --help")
	case !b.OK:
		i.note(Fail, i18n.New("verify.unknown", "Unknown: %v.", b.Explain()))
	case !b.Value.Proven && b.Value.Partial:
		i.note(Fail, i18n.New("audit.target-unread", "It is unknown whether there is a recent backup, because a target cannot be read. Mount or connect it, then run `salvor vault status`."))
		i.suggest("salvor vault status")
	case !b.Value.Proven:
		i.note(Fail, i18n.New("audit.unproven", "No recent backup has been test-restored. Run `salvor backup --prove`."))
		i.suggest("salvor backup --prove")
	}
	if s.Facts.Config.Vault.OnlyReads() {
		i.note(Unknown, otherSettingsUnknown())
		i.suggest("salvor protect")
	}
	for _, t := range s.Backups.Value.Unmet {
		i.note(Warn, t)
	}
}

// keys checks that the newest backup has all keys, files or resources that a rebuild needs.
func (s Input) keys(i *Item) {
	switch b := s.Backups; {
	case b.Value.Missing.OK:
	case s.Facts.Config.Vault != nil && (!b.OK || b.Value.Partial):
		i.unknown(i18n.Textf("the vault could not be read"))
	default:
		i.note(Unknown, i18n.New("audit.no-backup", "There is no backup to check."))
	}
	for _, t := range s.Backups.Value.Missing.Value {
		i.note(Fail, t)
	}
}

func (s Input) checkAlerting(i *Item) {
	if s.Facts.Config.Vault.OnlyReads() {
		i.note(Unknown, otherSettingsUnknown())
		i.suggest("salvor protect")
		return
	}
	cfg := s.Facts.Config
	b := cmp.Or(cfg.Backup, &cluster.Backup{})
	for _, f := range []struct {
		name string
		set  bool
		why  i18n.Text
	}{
		{"backup.schedule", b.Schedule != "", i18n.Textf("No backup is taken unless somebody starts one. Run `salvor protect`.")},
		{"watch.every", cfg.Watch.Every > 0, i18n.Textf("No agent checks the cluster's health. Run `salvor protect`.")},
		{"backup.webhookFile / backup.listen", b.WebhookFile+b.Listen != "", i18n.Textf("Nobody is alerted if a backup fails. Set one of them, then run `salvor protect`.")},
	} {
		if !f.set {
			i.note(Warn, i18n.New("audit.unset-why", "salvor.yaml does not set %s. %s", f.name, f.why))
			i.suggest("salvor protect")
		}
	}
}

// certificates warns of a certificate that is due, and fails if one is overdue.
func (s Input) certificates(i *Item) {
	for _, host := range s.Certificates {
		if host.List == nil {
			i.unknown(about(host.Host, host.Explain()))
			continue
		}
		if n, _ := s.Facts.Config.Node(host.Host); n.API != "" && len(host.Certificates) == 0 {
			i.note(Unknown, i18n.New("audit.no-certificate",
				"No certificate was found on %s, although it runs an API server. See `salvor cluster certs`.", host.Host))
			i.suggest("salvor cluster certs")
		}
		for _, u := range host.Unread {
			i.unknown(about(host.Host, about(u.Path, u.Explain())))
		}
		for _, c := range host.Certificates {
			end := c.NotAfter.Format(time.DateOnly)
			t := i18n.New("audit.ends", "%s: %s expires on %s. Run `%s`.", host.Host, c.Source, end, host.Remedy(c.Certificate))
			if c.CA() {
				t = i18n.New("audit.ca-ends",
					"%s: the CA %s expires on %s. Run `%s` (docs/guides/certificate-authorities.md).",
					host.Host, c.Source, end, host.Remedy(c.Certificate))
			}
			i.noteExpiry(cluster.UrgencyAt(c.Certificate, host.At), t, host.Remedy(c.Certificate))
		}
	}
}

// noteExpiry adds the note of a certificate if it is due. Other remedies than a renewal need the guide.
func (i *Item) noteExpiry(urgency cluster.Urgency, t i18n.Text, remedy string) {
	switch {
	case urgency >= cluster.Overdue:
		i.note(Fail, t)
	case urgency == cluster.Due:
		i.note(Warn, t)
	default:
		return
	}
	if remedy == "salvor cluster certs renew" {
		i.suggest(remedy)
	}
}

// failureDomains checks that etcd keeps quorum if any one host or zone fails.
func (s Input) failureDomains(i *Item) {
	cfg := s.Facts.Config
	tolerated, membersIn := (len(cfg.Members)-1)/2, map[string][]string{}
	for _, m := range cfg.Members {
		n, _ := cfg.Node(m.Host)
		h, _ := cfg.Host(m.Host)
		node, _ := cmp.Or(s.Objects.Value, inventory.New()).Node(n.NodeName())
		machine, zone := "machine "+cmp.Or(s.Hosts[m.Host].Value.Boot, m.Host), cmp.Or(h.Zone, node.Zone())
		membersIn[machine] = append(membersIn[machine], m.Name)
		if zone == "" {
			i.note(Unknown, i18n.New("audit.no-zone",
				"Some members have no zone. Set hosts[].zone to each host's rack, server room or hypervisor."))
		} else {
			membersIn["zone "+zone] = append(membersIn["zone "+zone], m.Name)
		}
	}
	for _, domain := range slices.Sorted(maps.Keys(membersIn)) {
		zone, isZone := strings.CutPrefix(domain, "zone ")
		switch {
		case len(membersIn[domain]) <= tolerated:
		case isZone:
			i.note(Warn, i18n.New("audit.one-zone",
				"Losing zone %[2]s (%[1]s) would lose quorum. Spread the members over three zones.", strings.Join(membersIn[domain], ", "), zone))
		default:
			i.note(Fail, i18n.New("audit.one-machine",
				"Losing one host (%s) would lose quorum. Run three members on three hosts.", strings.Join(membersIn[domain], ", ")))
		}
	}
}

// forEachHost calls visit for each host that responded. Any other host makes the item unknown.
func (s Input) forEachHost(i *Item, visit func(host string, m HostFacts)) {
	for _, name := range slices.Sorted(maps.Keys(s.Hosts)) {
		if m := s.Hosts[name]; m.OK {
			visit(name, m.Value)
		} else {
			i.unknown(about(name, m.Explain()))
		}
	}
}

func (s Input) checkWriteCaches(i *Item) {
	s.forEachHost(i, func(name string, m HostFacts) {
		for _, what := range m.Unflushed {
			i.note(Fail, i18n.New("audit.unflushed", "%s: a power failure would lose acknowledged writes because of %s.", name, what))
		}
	})
}

// balancer checks that there is a load balancer, that its HAProxy backends probe /readyz, and that
// Salvor does not depend on its address.
func (s Input) balancer(i *Item) {
	cfg, foundBackend := s.Facts.Config, false
	s.forEachHost(i, func(name string, m HostFacts) {
		for _, backend := range slices.Sorted(maps.Keys(m.Backends)) {
			foundBackend = true
			if !m.Backends[backend] {
				i.note(Warn, i18n.New("audit.no-readyz",
					"%s: HAProxy's %s needs `option httpchk GET /readyz`, and `check check-ssl` on each server.", name, backend))
			}
		}
	})
	for _, h := range cfg.Hosts {
		if cfg.IsReachedAtEndpoint(h) {
			i.note(Warn, i18n.New("audit.ssh-at-endpoint",
				"The SSH address of %s is the API's endpoint, which can move or disappear during an outage. Set its hosts[].address to %s.", h.Name, cfg.OwnAddress(h.Name)))
		}
	}
	if cfg.Kubernetes.LoadBalancer == "" && !foundBackend {
		i.note(Warn, i18n.New("audit.no-balancer", "No load balancer was found, so clients may depend on a single API server."))
	} else if !foundBackend {
		i.note(Unknown, i18n.New("audit.balancer-unseen",
			"No host in salvor.yaml runs HAProxy for %s. Confirm manually that the load balancer checks /readyz.",
			cfg.Kubernetes.LoadBalancer))
	}
}

// rebuild checks that every host has the binaries and images to rebuild it without a registry.
func (s Input) rebuild(i *Item) {
	s.forEachHost(i, func(name string, m HostFacts) {
		if len(m.Stock.Absent) > 0 {
			i.note(Warn, i18n.New("audit.absent", "%s is missing %s.", name, strings.Join(m.Stock.Absent, ", ")))
		}
		if len(m.Stock.WithoutLayers) > 0 {
			i.note(Warn, m.Stock.explainLayers(name))
		}
	})
}

// volumes checks that every bound PVC has a copy that is at most eight days old.
func (s Input) volumes(i *Item) {
	if !s.Objects.OK {
		i.unknown(s.Objects.Explain())
		return
	}
	var unprotected []string
	for _, v := range volumes.List(s.Objects.Value) {
		if v.Phase == "Bound" && (len(v.Copies) == 0 || s.Facts.At.Sub(v.Copies[0].At) > 8*24*time.Hour) {
			unprotected = append(unprotected, v.Claim)
		}
	}
	if len(unprotected) > 0 {
		i.note(Warn, i18n.New("audit.unprotected",
			"%d {PVC has|PVCs have} no backup from the last eight days, for example %s. See `salvor workloads volumes`.",
			len(unprotected), strings.Join(unprotected[:min(len(unprotected), 5)], ", ")))
		i.suggest("salvor workloads volumes")
	}
}

func (s Input) checkAPIVersions(i *Item) {
	s.forEachHost(i, func(name string, m HostFacts) {
		if m.Dropped.Why != "" {
			i.unknown(about(name, m.Dropped.Explain()))
		}
		for _, what := range slices.Sorted(maps.Keys(m.Dropped.Value)) {
			i.note(Warn, i18n.New("audit.dropped", "%s is in use and will be removed in Kubernetes %s.", what, m.Dropped.Value[what]))
		}
	})
}
