package report

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Markdown writes the page as GitHub-flavored Markdown that is also readable as plain text. It
// escapes names and messages from other programs.
func (d Page) Markdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n", escapeMarkdown(d.Title))
	fmt.Fprintf(&b, "**%s %s**\n\n", d.Mark.sign(), escapeMarkdown(d.Headline))
	writeSections(&b, "##", d.Sections)
	if len(d.Details) > 0 {
		fmt.Fprintf(&b, "## %s\n\n", escapeMarkdown(d.DetailsTitle))
		writeSections(&b, "###", d.Details)
	}
	fmt.Fprintf(&b, "---\n\n%s\n", escapeMarkdown(d.Foot))
	if _, err := io.WriteString(w, b.String()); err != nil {
		return i18n.Errorf("write report: %w", err)
	}
	return nil
}

func writeSections(b *strings.Builder, level string, sections []Section) {
	for _, s := range sections {
		fmt.Fprintf(b, "%s %s\n\n", level, escapeMarkdown(s.Title))
		for _, bl := range s.Blocks {
			bl.markdown(b)
		}
	}
}

func (bl Block) markdown(b *strings.Builder) {
	switch {
	case bl.Table != nil:
		bl.Table.markdown(b)
	case bl.Layout == layoutHeading:
		fmt.Fprintf(b, "### %s\n", escapeMarkdown(bl.Text))
	case len(bl.Items) > 0:
		bullet := "-"
		if bl.Layout == layoutChecklist {
			bullet = "- [ ]"
		}
		for _, i := range bl.Items {
			fmt.Fprintf(b, "%s %s\n", bullet, escapeMarkdown(i))
		}
	default:
		fmt.Fprintf(b, "%s%s\n", markPrefix(bl.Mark), escapeMarkdown(bl.Text))
	}
	b.WriteString("\n")
}

// markPrefix returns the symbol to put before a paragraph, or "" for MarkNone.
func markPrefix(m Mark) string {
	if m == MarkNone {
		return ""
	}
	return m.sign() + " "
}

func (t Table) markdown(b *strings.Builder) {
	b.WriteString("|   |")
	for _, h := range t.Head {
		b.WriteString(" " + escapeMarkdown(h) + " |")
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(t.Head)) + "\n")
	for _, r := range t.Rows {
		b.WriteString("| " + markPrefix(r.Mark) + "|")
		for _, c := range r.Cells {
			b.WriteString(" " + escapeMarkdown(c) + " |")
		}
		b.WriteString("\n")
	}
}

// splitCode splits text at backticks, so that the pieces at odd indexes are code. If the backticks
// are unbalanced, it returns the text as a single piece.
func splitCode(text string) []string {
	text = oneLine(text)
	if strings.Count(text, "`")%2 != 0 {
		return []string{text}
	}
	return strings.Split(text, "`")
}

// escapeMarkdown escapes Markdown syntax in text, but keeps code spans in backticks.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for i, piece := range splitCode(text) {
		if i%2 == 0 {
			b.WriteString(escapePiece(piece, i == 0))
		} else if piece != "" { // an empty code span would unbalance the backticks that follow
			b.WriteString("`" + strings.ReplaceAll(piece, "|", "\\|") + "`")
		}
	}
	return b.String()
}

// escapePiece escapes text outside of code spans. atLineStart is true if a heading or list could begin there.
func escapePiece(text string, atLineStart bool) string {
	var b strings.Builder
	rs := []rune(text)
	for i, r := range rs {
		switch r {
		case '<', '>', '&', '|', '*', '[', ']', '\\', '`', '~':
			b.WriteByte('\\')
		case '_':
			if i == 0 || i == len(rs)-1 || !isLetterOrDigit(rs[i-1]) || !isLetterOrDigit(rs[i+1]) { // inside a word it is not markup
				b.WriteByte('\\')
			}
		case '#', '+', '-', '=':
			if atLineStart && i == 0 {
				b.WriteByte('\\')
			}
		}
		b.WriteRune(r)
	}
	return b.String()
}

func isLetterOrDigit(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
