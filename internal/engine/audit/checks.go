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
		fact := clockIsSynchronized(h)
		if synchronized, known := fact.Get(); !known {
			i.unknown(about(h.Name, fact.Explain()))
		} else if !synchronized && i.Grade != Warn { // one warning about clocks is enough
			i.note(Warn, i18n.New("audit.clock", "The clock of %s is not synchronized. Run `timedatectl set-ntp true`.", h.Name))
		}
	}
}

func clockIsSynchronized(h cluster.HostFacts) cluster.Known[bool] {
	switch clock, known := h.Node.Clock.Get(); {
	case known:
		return clock.Synchronized
	case h.Reached.Why != "":
		return cluster.UnknownLike[bool](h.Reached)
	}
	return cluster.UnknownLike[bool](h.Node.Clock)
}

func otherSettingsUnknown() i18n.Text {
	return i18n.New("audit.only-reads", "This salvor.yaml only reads the vault, so the agents' settings and other targets are unknown. `salvor protect` completes it with theirs. If the agents are gone, first get theirs with `salvor vault get --salvor-yaml FILE`.")
}

func (s Input) checkBackups(i *Item) {
	b, known := s.Backups.Get()
	switch {
	case s.Facts.Config.Vault == nil:
		i.note(Fail, i18n.New("audit.no-vault", "salvor.yaml has no vault: see `salvor vault init --help`."))
		i.suggest("salvor vault init --help")
	case !known:
		i.note(Fail, i18n.New("verify.unknown", "Unknown: %v.", s.Backups.Explain()))
	case !b.Proven && b.Partial:
		i.note(Fail, i18n.New("audit.target-unread", "It is unknown whether there is a recent backup, because a target cannot be read. Mount or connect it, then run `salvor vault status`."))
		i.suggest("salvor vault status")
	case !b.Proven:
		i.note(Fail, i18n.New("audit.unproven", "No recent backup has been test-restored. Run `salvor backup --prove`."))
		i.suggest("salvor backup --prove")
	}
	if s.Facts.Config.Vault.OnlyReads() {
		i.note(Unknown, otherSettingsUnknown())
		i.suggest("salvor protect")
	}
	if !known {
		return
	}
	for _, t := range b.Unmet {
		i.note(Warn, t)
	}
}

// missingFromBackup returns what the newest backup lacks.
func (s Input) missingFromBackup() cluster.Known[[]i18n.Text] {
	if b, known := s.Backups.Get(); known {
		return b.Missing
	}
	return cluster.UnknownLike[[]i18n.Text](s.Backups)
}

// keys checks that the newest backup has all keys, files or resources that a rebuild needs.
func (s Input) keys(i *Item) {
	missing, hasBackup := s.missingFromBackup().Get()
	switch b, known := s.Backups.Get(); {
	case hasBackup:
		for _, t := range missing {
			i.note(Fail, t)
		}
	case s.Facts.Config.Vault != nil && (!known || b.Partial):
		i.unknown(i18n.Textf("the vault could not be read"))
	default:
		i.note(Unknown, i18n.New("audit.no-backup", "There is no backup to check."))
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
		machine, zone := "machine "+m.Host, s.zoneOf(m.Host)
		if h, known := s.Hosts[m.Host].Get(); known && h.Boot != "" { // an unknown host keeps the item from passing
			machine = "machine " + h.Boot
		}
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

// zoneOf returns a host's zone from salvor.yaml or its Node, or "" if it is unknown.
func (s Input) zoneOf(host string) string {
	h, _ := s.Facts.Config.Host(host)
	objects, known := s.Objects.Get()
	if h.Zone != "" || !known {
		return h.Zone
	}
	n, _ := s.Facts.Config.Node(host)
	node, _ := objects.Node(n.NodeName())
	return node.Zone()
}

// forEachHost calls visit for each host that responded. Any other host makes the item unknown.
func (s Input) forEachHost(i *Item, visit func(host string, m HostFacts)) {
	for _, name := range slices.Sorted(maps.Keys(s.Hosts)) {
		if m, known := s.Hosts[name].Get(); known {
			visit(name, m)
		} else {
			i.unknown(about(name, s.Hosts[name].Explain()))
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
	objects, known := s.Objects.Get()
	if !known {
		i.unknown(s.Objects.Explain())
		return
	}
	var unprotected []string
	for _, v := range volumes.List(objects) {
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
		switch dropped, known := m.Dropped.Get(); {
		case known:
			for _, what := range slices.Sorted(maps.Keys(dropped)) {
				i.note(Warn, i18n.New("audit.dropped", "%s is in use and will be removed in Kubernetes %s.", what, dropped[what]))
			}
		case m.Dropped.Why != "": // otherwise the host has no API server to ask
			i.unknown(about(name, m.Dropped.Explain()))
		}
	})
}
