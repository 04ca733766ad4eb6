package command

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/humantime"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// certRow is a row of the certificate table. Identical rows of several hosts are merged.
type certRow struct {
	row     report.Row
	hosts   []string
	expires time.Time
	isCA    bool
}

// showCerts prints the certificate tables. Problems come last, so that they stay on the screen.
func showCerts(ui *console.UI, reports []certs.HostReport, sum CertsSummary, failOn string) error {
	rows := certRows(ui, reports, failOn)
	for _, ca := range []bool{false, true} { // the CAs have a table of their own
		t := report.Table{Head: []string{ui.Sprintf("days left"), ui.Sprintf("certificate"), ui.Sprintf("used by"),
			ui.Sprintf("signed by"), ui.Sprintf("host")}}
		for _, r := range rows {
			if r.isCA == ca {
				r.row.Cells = append(r.row.Cells, strings.Join(r.hosts, " "))
				t.Rows = append(t.Rows, r.row)
			}
		}
		if len(t.Rows) == 0 {
			continue
		}
		if ca {
			ui.Printf("\n%s\n", ui.Sprintf("CAs"))
		}
		ui.Table(t)
	}
	restart, clocks, unread := certProblems(ui, reports)
	showSection := func(head string, mark report.Mark, texts []string) {
		if len(texts) > 0 {
			ui.Items(head, mark, texts)
		}
	}
	showSection(ui.Sprintf("NOT CHECKED"), report.MarkOpen, unread)
	showSection(ui.Sprintf("CLOCKS"), report.MarkBad, clocks)
	showSection(ui.Sprintf("RESTART"), report.MarkWarn, restart)
	ui.Printf("\n")
	for _, l := range certSummary(ui, sum, failOn) {
		ui.Items("", l.mark, []string{l.text})
	}
	if next := caRemedy(reports); next != "" { // renewal does not replace a CA
		ui.Printf("For the CA that is due: %s\n", next)
	}
	if sum.Untrusted > 0 || needsRenewal(reports, failOn) {
		return ui.Linef("Next: salvor cluster certs renew")
	}
	return nil
}

// caRemedy returns the command for the first CA that is due, or "".
func caRemedy(reports []certs.HostReport) string {
	for _, h := range reports {
		for _, c := range cmp.Or(h.List, &certs.List{}).Certificates {
			if c.CA() && cluster.UrgencyAt(c.Certificate, h.At) >= cluster.Due {
				return h.Remedy(c.Certificate)
			}
		}
	}
	return ""
}

// needsRenewal reports whether a certificate other than a CA has expired, or expires within --within.
func needsRenewal(reports []certs.HostReport, failOn string) bool {
	within, _ := humantime.ParseDuration(failOn) // zero if it is not set
	return slices.ContainsFunc(reports, func(h certs.HostReport) bool {
		return h.List != nil && slices.ContainsFunc(h.Certificates, func(c certs.Certificate) bool { return !c.CA() && h.At.Add(within).After(c.NotAfter) })
	})
}

type markedCertLine struct {
	mark report.Mark
	text string
}

func certSummary(ui *console.UI, s CertsSummary, failOn string) []markedCertLine {
	var out []markedCertLine
	if s.Expired > 0 {
		out = append(out, markedCertLine{report.MarkBad, ui.Sprintf("EXPIRED: %d of %d {certificate|certificates}.", s.Expired, s.Certificates)})
	}
	if s.NotYetValid > 0 {
		out = append(out, markedCertLine{report.MarkBad,
			ui.Sprintf("NOT YET VALID: %d of %d {certificate|certificates}. A clock is wrong, or was wrong when they were issued.",
				s.NotYetValid, s.Certificates)})
	}
	if s.Untrusted > 0 {
		out = append(out, markedCertLine{report.MarkBad, ui.Sprintf("UNTRUSTED: the API's certificate is not signed by the cluster's CA.")})
	}
	if s.Ending > 0 {
		out = append(out, markedCertLine{report.MarkWarn, ui.Sprintf("%d of %d {certificate|certificates} {1:2:expires|expire} within %s.",
			s.Ending, s.Certificates, failOn)})
	}
	switch {
	case s.Certificates == 0:
		out = append(out, markedCertLine{report.MarkOpen, ui.Sprintf("No certificates were found.")})
	case len(out) == 0:
		mark := report.MarkGood
		if time.Until(s.First) < cluster.RenewWithin {
			mark = report.MarkWarn
		}
		out = append(out, markedCertLine{mark, ui.Sprintf("{1:|All }%d {certificate is|certificates are} valid. The first expires on %s.",
			s.Certificates, s.First.Format("2006-01-02 15:04 UTC"))})
	}
	return out
}

// certProblems returns the lines that are printed below the table.
func certProblems(ui *console.UI, hosts []certs.HostReport) (restart, clocks, unread []string) {
	for _, m := range hosts {
		switch {
		case m.List == nil && m.Gone:
			unread = append(unread, ui.Sprintf("%s: marked as gone in salvor.yaml", m.Host))
			continue
		case m.List == nil:
			unread = append(unread, ui.Sprintf("%s: %s", m.Host, m.Explain()))
			continue
		}
		for _, u := range m.Unread {
			unread = append(unread, ui.Sprintf("%s: %s: %s", m.Host, u.Path, u.Explain()))
		}
		for _, p := range m.ProgramsToRestart() {
			restart = append(restart, ui.Sprintf("%s: restart %s. It is using an older certificate than the one on disk.", m.Host, p))
		}
		switch d := time.Duration(m.Behind); {
		case d > certs.MaxClockSkew:
			clocks = append(clocks, ui.Sprintf("%s: its clock is %s behind this host's. Correct it before you renew anything.",
				m.Host, i18n.Ago(d)))
		case d < -certs.MaxClockSkew:
			clocks = append(clocks, ui.Sprintf("%s: its clock is %s ahead of this host's. Correct it before you renew anything.",
				m.Host, i18n.Ago(-d)))
		}
	}
	return restart, clocks, unread
}

// certRows returns the rows for all hosts, sorted by expiry time.
func certRows(ui *console.UI, reports []certs.HostReport, failOn string) []certRow {
	limit, _ := humantime.ParseDuration(failOn) // zero if --within is not set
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
	for _, m := range reports {
		if m.List == nil {
			continue
		}
		for _, c := range m.Certificates {
			add(m.Host, newCertRow(ui, m, c.Certificate, limit, certUsers(ui, c), c.SelfSigned && !c.CA()))
		}
		for _, p := range m.Ports {
			if p.File == "" { // the component generated it in memory
				c := p.Certificate
				c.Source = p.URL
				add(m.Host, newCertRow(ui, m, c, limit, p.Program, true))
			}
		}
	}
	slices.SortStableFunc(rows, func(x, y certRow) int { return x.expires.Compare(y.expires) })
	return rows
}

func newCertRow(ui *console.UI, host certs.HostReport, c cluster.Certificate, within time.Duration, users string, selfSigned bool) certRow {
	r := certRow{expires: c.NotAfter, isCA: c.Use == "ca"}
	left := c.NotAfter.Sub(host.At)
	text := strconv.Itoa(int(left / (24 * time.Hour)))
	if left < 48*time.Hour {
		text = i18n.Ago(left)
	}
	switch host.State(c, cmp.Or(within, cluster.NoticePeriod(c))) {
	case pki.Expired:
		r.row.Mark, text = report.MarkBad, ui.Sprintf("expired (%s)", c.NotAfter.Format(time.DateOnly))
	case pki.NotYetValid:
		r.row.Mark, text = report.MarkBad, ui.Sprintf("not valid before %s", c.NotBefore.Format(time.DateOnly))
	case pki.Expiring:
		r.row.Mark = report.MarkWarn
	default:
		r.row.Mark = report.MarkGood
	}
	signer := commonName(c.Issuer)
	switch {
	case selfSigned:
		signer = ui.Sprintf("self-signed")
	case r.isCA && c.Issuer == c.Subject:
		signer = ""
	}
	r.row.Cells = []string{text, c.Source, users, signer}
	return r
}

// commonName returns the CN of a distinguished name, or dn itself if it has none.
func commonName(dn string) string {
	for part := range strings.SplitSeq(dn, ",") {
		if cn, ok := strings.CutPrefix(part, "CN="); ok {
			return cn
		}
	}
	return dn
}

// certUsers returns the programs that use a certificate. A kubeconfig without any is for people.
func certUsers(ui *console.UI, c certs.Certificate) string {
	var out []string
	for _, u := range c.Users {
		out = append(out, u.Program)
	}
	switch {
	case len(out) > 0:
		slices.Sort(out)
		return strings.Join(out, ", ")
	case c.Embedded:
		return ui.Sprintf("users (kubectl)")
	case c.CA():
		return ""
	}
	return ui.Sprintf("unused on this host")
}
