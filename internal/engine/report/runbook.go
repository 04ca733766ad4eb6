package report

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// Handbook is what a cluster's runbook is made from. It names where keys lie, and holds none.
type Handbook struct {
	Config       cluster.Config
	At           time.Time
	Certificates []certs.Machine
}

// Page writes it in one language. Only its head and foot depend on the time.
func (h Handbook) Page(o Options) Page {
	p := Page{Lang: o.Lang, Title: o.say("runbook.title", h.Config.Cluster), Subtitle: stamp(h.At), Headline: o.say("runbook.first"), Mark: MarkWarn, Typed: true,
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

// typed quotes a word of a command. A backtick would end the code in which that is set.
func typed(word string) string {
	return strings.ReplaceAll(cmdline.QuoteShell(word), "`", `'"$(printf '\140')"'`)
}

// reach gives the flags by which init, and put-back, find the machines from another one.
// Any control plane may have made the newest backup, whose salvor.yaml calls it local.
func (h Handbook) reach() (hosts, at string) {
	var jump, sudo, state string
	for _, m := range h.Config.Hosts {
		address := h.address(m)
		if m.Gone || address == "" {
			continue
		}
		if hosts += " --host " + typed(address); m.Address == "" || h.Config.IsControlPlane(m.Name) {
			at += " --at " + typed(m.Name+"="+address)
		}
		if m.Sudo {
			sudo = " --sudo"
		}
		if state == "" && m.State() != cluster.DefaultStateDir {
			state = " --state-dir " + typed(m.State())
		}
		if jump == "" {
			for _, j := range m.Jump {
				jump += " --jump " + typed(j)
			}
		}
	}
	return hosts + jump + sudo + state, at
}

// vault gives the flags that find and open the backups. --identity would displace a passphrase.
func (h Handbook) vault() (flags string) {
	v := h.Config.Vault
	if v == nil {
		return ""
	}
	for _, t := range v.Targets {
		flags += " --target " + typed(t.Argument())
	}
	if !v.Plain && v.PassphraseFile == "" {
		flags += " --identity KEY.txt"
	}
	return flags
}

func (h Handbook) disasters(s *Section, o Options) {
	cfg, from := h.Config, h.vault()
	hosts, at := h.reach()
	t := Table{Head: o.heads("happened", "do")}
	cure := func(when bool, key string, commands ...string) {
		if when {
			t.add(o.word("disaster", key), "`"+strings.Join(commands, "` → `")+"`")
		}
	}
	k8s, vault := len(cfg.APIServers()) > 0, cfg.Vault != nil
	cure(true, "config", "salvor init --name "+typed(cfg.Cluster)+hosts) // its backups go by the name
	cure(true, "etcd", "salvor diagnose", "salvor recover")
	for _, m := range cfg.Hosts {
		if !m.Gone && cfg.HasMember(m.Name) {
			t.add(o.say("runbook.gone", m.Name), code("salvor recover --gone "+typed(m.Name)))
		}
	}
	cure(vault, "disks", "salvor recover"+from)
	cure(vault, "machines", "salvor vault put-back"+from+at, "salvor recover"+from)
	cure(cfg.Standby.Of != "", "first", "salvor standby", "salvor standby takeover")
	cure(cfg.Standby.Of == "" && vault && k8s, "site", "salvor standby", "salvor standby takeover")
	cure(true, "certificates", "salvor certs", "salvor certs renew")
	cure(!vault || !k8s, "ca", "salvor certs new-ca")
	cure(vault && k8s, "ca", "salvor certs new-ca --from vault:newest"+from, "salvor verify --canary")
	cure(k8s, "deleted", "salvor undelete", "salvor undelete --all-in NAMESPACE")
	cure(k8s && vault, "deleted-before", "salvor undelete --all-in NAMESPACE --from vault:newest --at TIME"+from)
	cure(vault && cfg.Vault.Log.Every > 0, "mistake", "salvor timeline"+from, "salvor recover --at TIME"+from)
	cure(k8s, "node", "salvor nodes", "salvor nodes release NAME")
	cure(k8s, "volume", "salvor volumes", "salvor volumes restore NAMESPACE")
	cure(k8s, "restored", "salvor quarantine show", "salvor quarantine lift all", "salvor verify --for 24h")
	cure(len(cfg.Heal.May) > 0, "healer", "salvor heal", "salvor diagnose")
	cure(true, "interrupted", "salvor cases", "salvor resume")
	cure(k8s && vault, "none", "salvor audit", "salvor drill"+from)
	if len(cfg.Heal.May) > 0 {
		s.text(MarkWarn, o.say("runbook.heal"))
	}
	s.table(t)
	s.text(MarkNone, o.say("runbook.host-keys"))
}

// address is how others reach a machine, also the one on which this is written.
func (h Handbook) address(m cluster.Host) string {
	n, _ := h.Config.Node(m.Name)
	own := n.API
	for _, member := range h.Config.Members {
		if member.Host == m.Name {
			own = cmp.Or(member.PeerURLs...)
		}
	}
	u, err := url.Parse(own)
	if m.Address != "" || err != nil || u.Hostname() == "" {
		return m.Address
	}
	for _, other := range h.Config.Hosts { // where sudo is the way, root may not log in
		if a, err := cluster.ParseSSHAddress(other.Address); err == nil && other.Sudo && a.User != "" {
			return a.User + "@" + u.Hostname()
		}
	}
	return "root@" + u.Hostname()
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
	case v.PassphraseFile != "":
		s.text(MarkNone, o.say("runbook.passphrase", h.Config.Runbook.KeyPlace))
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
	if len(h.Config.Hooks.PowerOn) > 0 {
		s.text(MarkNone, o.say("runbook.power-hook"))
	}
	if ups := h.Config.Power.UPS; ups != "" {
		s.text(MarkNone, o.say("runbook.ups", code("upsc "+typed(ups))))
	}
}

func (h Handbook) applications(s *Section, o Options) {
	t := Table{Head: o.heads("name", "owner", "selector", "check")}
	for _, a := range h.Config.ByPriority() {
		t.add(a.Name, a.Owner, a.Namespace+": "+a.Selector, code("salvor apps "+typed(a.Name)))
	}
	s.table(t)
}
