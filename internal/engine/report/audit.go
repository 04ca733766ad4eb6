package report

import (
	"io"

	"github.com/salvor-project/salvor/internal/engine/audit"
)

func gradeMark(g audit.Grade) Mark {
	return map[audit.Grade]Mark{audit.Pass: MarkGood, audit.Unknown: MarkOpen, audit.Warn: MarkWarn, audit.Fail: MarkBad}[g]
}

func (o Options) auditSummary(a audit.Audit) string {
	n := map[audit.Grade]int{}
	for _, i := range a.Items {
		n[i.Grade]++
	}
	return o.say("audit.sum", n[audit.Fail], n[audit.Warn], n[audit.Unknown], n[audit.Pass])
}

// Audit writes the checklist for a terminal.
func Audit(w io.Writer, a audit.Audit, o Options) error {
	s := &screen{w: w, o: o}
	for _, i := range a.Items {
		s.item(gradeMark(i.Grade), o.word("audited", i.Check))
		for _, t := range i.Notes {
			s.detail(o.text(t))
		}
	}
	s.line("")
	s.item(gradeMark(a.Grade), o.auditSummary(a))
	return s.err
}

// AuditPage returns the checklist as a page for Markdown or HTML.
func AuditPage(a audit.Audit, o Options) Page {
	t, s := Table{Head: o.columnHeads("check", "found")}, Section{ID: "checks", Title: o.say("audit.checks")}
	for _, i := range a.Items {
		t.Rows = append(t.Rows, Row{gradeMark(i.Grade), []string{o.word("audited", i.Check), o.joinSentences(o.renderAll(i.Notes)...)}})
	}
	s.addTable(t)
	return Page{Lang: o.Lang, Title: o.say("audit.title", a.Cluster), Subtitle: timestamp(a.At), Headline: o.auditSummary(a),
		Foot: o.say("runbook.foot", "salvor audit", timestamp(a.At)), Mark: gradeMark(a.Grade), Sections: []Section{s}}
}
