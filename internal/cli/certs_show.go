package cli

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

func (a *app) words(key string, args ...any) string { return i18n.New(key, args...).In(a.language()) }

// soon is when the end of a certificate is marked where --fail-on sets no other time.
const soon = 30 * 24 * time.Hour

// certRow is one line of the list: what is alike on several hosts stands there once.
type certRow struct {
	row   report.Row
	hosts []string
	ends  time.Time
	ca    bool
}

// showCerts writes what is wrong last, where a terminal shows it.
func (a *app) showCerts(machines []certs.Machine, sum certsSum, within string) error {
	rows := a.certRows(machines, within)
	style := a.style()
	for _, ca := range []bool{false, true} {
		t := report.Table{Head: []string{a.words("certs.column.left"), a.words("certs.column.source"), a.words("certs.column.users"),
			a.words("certs.column.signer"), a.words("certs.column.hosts")}}
		for _, r := range rows {
			if r.ca == ca {
				r.row.Cells = append(r.row.Cells, strings.Join(r.hosts, " "))
				t.Rows = append(t.Rows, r.row)
			}
		}
		if len(t.Rows) == 0 {
			continue
		}
		if ca {
			if err := a.say("\n%s\n", a.words("certs.head.cas")); err != nil {
				return err
			}
		}
		if err := report.Sheet(a.out, t, style); err != nil {
			return err
		}
	}
	restart, clocks, unread := a.certTroubles(machines)
	for _, part := range []struct {
		head  string
		mark  report.Mark
		texts []string
	}{{a.words("certs.head.unread"), report.MarkOpen, unread}, {a.words("certs.head.clock"), report.MarkBad, clocks},
		{a.words("certs.head.restart"), report.MarkWarn, restart}} {
		if len(part.texts) == 0 {
			continue
		}
		if err := report.Items(a.out, part.head, part.mark, part.texts, style); err != nil {
			return err
		}
	}
	if err := a.say("\n"); err != nil {
		return err
	}
	for _, l := range a.certSummary(sum, within) {
		if err := report.Items(a.out, "", l.mark, []string{l.text}, style); err != nil {
			return err
		}
	}
	if sum.Expired+sum.Ending > 0 {
		return a.say("%s\n", a.words("certs.next"))
	}
	return nil
}

type markedLine struct {
	mark report.Mark
	text string
}

func (a *app) certSummary(s certsSum, within string) []markedLine {
	var out []markedLine
	if s.Expired > 0 {
		out = append(out, markedLine{report.MarkBad, a.words("certs.sum.expired", s.Expired, s.Certificates)})
	}
	if s.NotYetValid > 0 {
		out = append(out, markedLine{report.MarkBad, a.words("certs.sum.future", s.NotYetValid, s.Certificates)})
	}
	if s.Ending > 0 {
		out = append(out, markedLine{report.MarkWarn, a.words("certs.sum.ending", s.Ending, s.Certificates, within)})
	}
	switch {
	case s.Certificates == 0:
		out = append(out, markedLine{report.MarkOpen, a.words("certs.sum.none")})
	case len(out) == 0:
		mark := report.MarkGood
		if time.Until(s.First) < soon {
			mark = report.MarkWarn
		}
		out = append(out, markedLine{mark, a.words("certs.sum.well", s.Certificates, s.First.Format("2006-01-02 15:04 UTC"))})
	}
	return out
}

// certTroubles are the sentences beside the table.
func (a *app) certTroubles(machines []certs.Machine) (restart, clocks, unread []string) {
	for _, m := range machines {
		switch {
		case m.List == nil && m.Gone:
			unread = append(unread, a.words("certs.gone", m.Host))
			continue
		case m.List == nil:
			unread = append(unread, m.Host+": "+m.Why)
			continue
		}
		for _, u := range m.Unread {
			unread = append(unread, m.Host+": "+u.Path+": "+u.Why)
		}
		for _, p := range m.Restart() {
			restart = append(restart, a.words("certs.restart", m.Host, p))
		}
		switch d := time.Duration(m.Behind); {
		case d > certs.ClocksApart:
			clocks = append(clocks, a.words("certs.clock", m.Host, i18n.Ago(d)))
		case d < -certs.ClocksApart:
			clocks = append(clocks, a.words("certs.ahead", m.Host, i18n.Ago(-d)))
		}
	}
	return restart, clocks, unread
}

// certRows are the certificates of all hosts, what ends first on top.
func (a *app) certRows(machines []certs.Machine, within string) []certRow {
	limit, err := timeSpan(within)
	if err != nil {
		limit = soon
	}
	var rows []certRow
	add := func(host string, r certRow) {
		for i := range rows {
			if slices.Equal(rows[i].row.Cells, r.row.Cells) {
				if !slices.Contains(rows[i].hosts, host) {
					rows[i].hosts = append(rows[i].hosts, host)
				}
				return
			}
		}
		r.hosts = []string{host}
		rows = append(rows, r)
	}
	for _, m := range machines {
		if m.List == nil {
			continue
		}
		for _, c := range m.Certificates {
			add(m.Host, a.certRow(m, c.Certificate, limit, a.certUsers(c), c.SelfSigned && !c.CA()))
		}
		for _, p := range m.Ports {
			if p.File == "" { // the program made it for itself, and no file has it
				c := p.Certificate
				c.Source = p.URL
				add(m.Host, a.certRow(m, c, limit, p.Program, true))
			}
		}
	}
	slices.SortStableFunc(rows, func(x, y certRow) int { return x.ends.Compare(y.ends) })
	return rows
}

func (a *app) certRow(m certs.Machine, c cluster.Certificate, within time.Duration, users string, own bool) certRow {
	r := certRow{ends: c.NotAfter, ca: c.Use == "ca"}
	left := c.NotAfter.Sub(m.At)
	text := strconv.Itoa(int(left / (24 * time.Hour)))
	if left < 48*time.Hour {
		text = i18n.Ago(left)
	}
	switch m.State(c, within) {
	case pki.Expired:
		r.row.Mark, text = report.MarkBad, a.words("certs.expired", c.NotAfter.Format(time.DateOnly))
	case pki.NotYetValid:
		r.row.Mark, text = report.MarkBad, a.words("certs.future", c.NotBefore.Format(time.DateOnly))
	case pki.Expiring:
		r.row.Mark = report.MarkWarn
	default:
		r.row.Mark = report.MarkGood
	}
	signer := nameOf(c.Issuer)
	switch {
	case own:
		signer = a.words("certs.itself")
	case r.ca && c.Issuer == c.Subject:
		signer = ""
	}
	r.row.Cells = []string{text, c.Source, users, signer}
	return r
}

// nameOf is the common name of a distinguished name.
func nameOf(dn string) string {
	for part := range strings.SplitSeq(dn, ",") {
		if cn, ok := strings.CutPrefix(part, "CN="); ok {
			return cn
		}
	}
	return dn
}

func (a *app) certUsers(c certs.Certificate) string {
	var out []string
	for _, u := range c.Users {
		out = append(out, u.Program)
	}
	switch {
	case len(out) > 0:
		slices.Sort(out)
		return strings.Join(out, ", ")
	case c.Embedded:
		return a.words("certs.people")
	case c.CA():
		return ""
	}
	return a.words("certs.nobody")
}
