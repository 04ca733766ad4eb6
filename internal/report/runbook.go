package report

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/certs"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/cmdline"
)

// Handbook is what a cluster's runbook is made from. It names where keys lie, and holds none.
type Handbook struct {
	Config       cluster.Config
	At           time.Time
	Certificates []certs.Machine
}

// Page writes it in one language. Only its head and foot depend on the time.
func (h Handbook) Page(o Options) Page {
	p := Page{Lang: o.Lang, Title: o.say("runbook.title", h.Config.Cluster), Subtitle: stamp(h.At), Headline: o.say("runbook.first"), Mark: MarkWarn,
		Foot: o.say("runbook.foot", "salvor runbook", stamp(h.At))}
	for _, c := range []struct {
		id    string
		write func(*Section, Options)
	}{{"contacts", h.contacts}, {"disasters", h.disasters}, {"machines", h.machines}, {"keys", h.keys}, {"power", h.power}, {"applications", h.applications}} {
		s := Section{ID: c.id, Title: o.word("chapter", c.id)}
		if c.write(&s, o); len(s.Blocks) > 0 {
			p.Sections = append(p.Sections, s)
		}
	}
	return p
}

func (t *Table) add(cells ...string) { t.Rows = append(t.Rows, Row{Cells: cells}) }

func (h Handbook) contacts(s *Section, o Options) {
	t := Table{Head: o.heads("call", "name", "role", "reach")}
	for _, c := range slices.SortedStableFunc(slices.Values(h.Config.Runbook.Contacts), func(a, b cluster.Contact) int { return cmp.Compare(a.After, b.After) }) {
		when := o.say("runbook.at-once")
		if c.After > 0 {
			when = o.say("runbook.after", o.span(time.Duration(c.After)))
		}
		t.add(when, c.Name, c.Role, c.Reach)
	}
	if s.table(t); len(t.Rows) == 0 {
		s.text(MarkWarn, o.say("audit.unset", "runbook.contacts"))
	}
	if rto := h.Config.Objectives.RTO; rto > 0 {
		s.text(MarkNone, o.say("runbook.rto", o.span(time.Duration(rto))))
	}
}

// reach gives the flags by which init, and put-back, find the machines from another one.
func (h Handbook) reach() (hosts, at string) {
	var jump, sudo string
	for _, m := range h.Config.Hosts {
		address := h.address(m)
		if m.Gone || address == "" {
			continue
		}
		if hosts += " --host " + cmdline.QuoteShell(address); m.Address == "" {
			at += " --at " + cmdline.QuoteShell(m.Name+"="+address)
		}
		if m.Sudo {
			sudo = " --sudo"
		}
		if jump == "" {
			for _, j := range m.Jump {
				jump += " --jump " + cmdline.QuoteShell(j)
			}
		}
	}
	return hosts + jump + sudo, at
}

func (h Handbook) disasters(s *Section, o Options) {
	cfg, from := h.Config, ""
	hosts, at := h.reach()
	if cfg.Vault != nil {
		for _, t := range cfg.Vault.Targets {
			from += " --target " + cmdline.QuoteShell(t.Argument())
		}
		from += map[bool]string{false: " --identity KEY.txt"}[cfg.Vault.Plain]
	}
	t := Table{Head: o.heads("happened", "do")}
	cure := func(when bool, key string, commands ...string) {
		if when {
			t.add(o.word("disaster", key), "`"+strings.Join(commands, "` → `")+"`")
		}
	}
	k8s := len(cfg.APIServers()) > 0
	cure(true, "config", "salvor init"+hosts)
	cure(true, "etcd", "salvor diagnose", "salvor recover")
	for _, m := range cfg.Members {
		t.add(o.say("runbook.gone", m.Host), code("salvor recover --gone "+cmdline.QuoteShell(m.Host)))
	}
	cure(cfg.Vault != nil, "disks", "salvor recover"+from)
	cure(cfg.Vault != nil, "machines", "salvor vault put-back"+from+at, "salvor recover"+from)
	cure(true, "certificates", "salvor certs", "salvor certs renew")
	cure(true, "ca", "salvor certs new-ca")
	cure(k8s, "deleted", "salvor undelete", "salvor undelete --all-in NAMESPACE")
	cure(cfg.Vault != nil && cfg.Vault.Log.Every > 0, "mistake", "salvor timeline", "salvor recover --at TIME")
	cure(k8s, "node", "salvor nodes", "salvor nodes release NAME")
	cure(k8s, "volume", "salvor volumes", "salvor volumes restore NAMESPACE")
	cure(k8s, "restored", "salvor quarantine show", "salvor quarantine lift all", "salvor verify --for 24h")
	cure(true, "interrupted", "salvor cases", "salvor resume")
	s.table(t)
}

// address is how others reach a machine, also the one on which this is written.
func (h Handbook) address(m cluster.Host) string {
	for _, member := range h.Config.Members {
		if u, err := url.Parse(cmp.Or(member.PeerURLs...)); err == nil && member.Host == m.Name && m.Address == "" {
			return "root@" + u.Hostname()
		}
	}
	return m.Address
}

func (h Handbook) machines(s *Section, o Options) {
	t := Table{Head: o.heads("host", "reach", "zone", "member", "api")}
	for _, m := range h.Config.Hosts {
		var members []string
		for _, e := range h.Config.Members {
			if e.Host == m.Name {
				members = append(members, e.Name+" "+strings.Join(e.ClientURLs, " ")+" "+code(e.DataDir))
			}
		}
		n, _ := h.Config.Node(m.Name)
		t.add(m.Name, strings.Join(append(slices.Clone(m.Jump), h.address(m)), " → "), m.Zone, o.list(members), n.API)
	}
	if s.table(t); h.Config.Kubernetes.LoadBalancer != "" {
		s.text(MarkNone, o.say("runbook.balancer", h.Config.Kubernetes.LoadBalancer))
	}
}

func (h Handbook) keys(s *Section, o Options) {
	switch v := h.Config.Vault; {
	case v == nil:
		s.text(MarkBad, o.say("audit.no-vault"))
	case v.Plain:
	case h.Config.Runbook.KeyPlace == "":
		s.text(MarkWarn, o.say("audit.unset", "runbook.keyPlace"))
	default:
		s.text(MarkNone, o.say("runbook.key", h.Config.Runbook.KeyPlace))
	}
	s.text(MarkNone, o.say("runbook.copies"))
	t := Table{Head: o.heads("host", "ca-keys", "first-end")}
	for _, m := range h.Certificates {
		if m.List == nil {
			t.add(m.Host, unseen, unseen)
		} else if len(m.Certificates) > 0 {
			var keys []string
			for _, c := range m.Certificates {
				if c.CA() && c.Key != "" {
					keys = append(keys, code(c.Key))
				}
			}
			first := slices.MinFunc(m.Certificates, func(a, b certs.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
			t.add(m.Host, o.list(keys), first.NotAfter.UTC().Format(time.DateOnly)+" "+code(first.Source))
		}
	}
	s.table(t)
}

func (h Handbook) power(s *Section, o Options) {
	var turns [3][]string // etcd, API servers, workers
	for _, m := range h.Config.Hosts {
		switch n, is := h.Config.Node(m.Name); {
		case m.Gone:
		case slices.ContainsFunc(h.Config.Members, func(e cluster.Member) bool { return e.Host == m.Name }):
			turns[0] = append(turns[0], m.Name)
		case n.API != "":
			turns[1] = append(turns[1], m.Name)
		case is:
			turns[2] = append(turns[2], m.Name)
		}
	}
	var order []string
	for _, names := range turns {
		if len(names) > 0 {
			order = append(order, strings.Join(names, " + "))
		}
	}
	on := o.say("runbook.on", strings.Join(order, " → "))
	slices.Reverse(order)
	s.items([]string{o.say("runbook.off", strings.Join(order, " → ")), on})
}

func (h Handbook) applications(s *Section, o Options) {
	t := Table{Head: o.heads("name", "owner", "selector", "check")}
	for _, a := range h.Config.ByPriority() {
		t.add(a.Name, a.Owner, a.Namespace+": "+a.Selector, code("salvor apps "+cmdline.QuoteShell(a.Name)))
	}
	s.table(t)
}
