package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// DiagnosisMarkdown writes a diagnosis as Markdown. It has the same content as Diagnosis, plus the
// finding codes and all evidence.
func DiagnosisMarkdown(w io.Writer, d diagnose.Diagnosis, f cluster.Facts, o Options) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s %s\n\n%s\n\n**%s**\n", d.Level, o.incidentName(d),
		o.diagnosisSubtitle(d, f), escapeInline(o.labelled(o.sayf("Cause"), o.text(d.Summary))))
	section := func(title i18n.Text, lines []string) {
		if len(lines) == 0 {
			return
		}
		fmt.Fprintf(&b, "\n## %s\n\n", o.text(title))
		for _, l := range lines {
			b.WriteString("- " + escapeInline(l) + "\n")
		}
	}
	if t := o.memberTable(d, f).withoutEmptyColumns(); len(t.Rows) > 0 {
		fmt.Fprintf(&b, "\n## %s\n\n| %s |\n|%s\n", o.sayf("MEMBERS"), strings.Join(t.Head, " | "), strings.Repeat("---|", len(t.Head)))
		for _, r := range t.Rows {
			b.WriteString("| " + escapeInline(strings.Join(r.Cells, " | ")) + " |\n")
		}
	}
	if len(d.Findings) > 0 {
		fmt.Fprintf(&b, "\n## %s\n\n", o.sayf("FINDINGS"))
		for _, x := range SortedBySeverity(d.Findings) {
			note := o.text(x.Severity.Text()) + ", " + o.text(x.Confidence.Text())
			if len(x.CausedBy) > 0 {
				note += ", " + o.sayf("caused by %s", joinCodes(x.CausedBy))
			}
			fmt.Fprintf(&b, "- `%s` %s %s\n", x.Code, o.bracket(note), escapeInline(o.text(x.Text)))
			for _, e := range append(x.ExplainEvidence(), x.ExplainAgainst()...) {
				b.WriteString("  - " + escapeInline(o.text(e)) + "\n")
			}
		}
	}
	var candidates []string
	shown, more := limitCandidates(namedSources(d.Candidates), maxOnPage)
	for _, c := range shown {
		line := joinCells(append([]string{c.ID}, o.candidateCells(c, d.At)...)) + " · " + o.text(c.Why)
		candidates = append(candidates, line)
		for _, h := range c.Hazards {
			candidates = append(candidates, "  "+o.text(h))
		}
		if c.HazardsUnknown != nil {
			candidates = append(candidates, "  "+o.text(*c.HazardsUnknown))
		}
	}
	if more > 0 {
		candidates = append(candidates, o.sayf("%d more {source is|sources are} older or unusable. --verbose shows all, and --source can select any of them.", more))
	}
	section(i18n.Textf("POSSIBLE DATA SOURCES"), candidates)
	section(i18n.Textf("UNKNOWN"), o.unknowns(d))
	section(i18n.Textf("DO"), o.advice(d.Allowed))
	section(i18n.Textf("DO NOT"), o.advice(d.Forbidden))
	if d.Next != "" {
		step := o.stepMarkdown(d)
		if len(step) == 1 {
			step = []string{codeSpan(d.Next)}
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n", o.sayf("NEXT"), strings.Join(step, "\n\n"))
	}
	if _, err := io.WriteString(w, b.String()); err != nil {
		return i18n.Errorf("write diagnosis: %w", err)
	}
	return nil
}

// escapeInline puts s on one line and escapes the characters that would be read as inline markup.
func escapeInline(s string) string {
	return strings.NewReplacer("\n", " ", "\r", " ", "<", "&lt;", "*", `\*`, "_", `\_`).Replace(s)
}
