package report

import (
	"cmp"
	"io"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Mark is a status indicator. It is shown as a symbol, colored if color is enabled, and always next
// to text.
type Mark string

// The marks.
const (
	MarkNone Mark = ""
	MarkGood Mark = "good"
	MarkWarn Mark = "warn"
	MarkBad  Mark = "bad"
	MarkOpen Mark = "open"
)

func (m Mark) sign() string {
	switch m {
	case MarkGood:
		return "✓"
	case MarkWarn:
		return "!"
	case MarkBad:
		return "✗"
	case MarkOpen:
		return "?"
	}
	return "·"
}

func (m Mark) ansi() string {
	switch m {
	case MarkGood:
		return "32"
	case MarkWarn:
		return "33"
	case MarkBad:
		return "31"
	case MarkOpen:
		return "36"
	}
	return ""
}

// screen writes to a terminal. After the first error it writes nothing more.
type screen struct {
	w   io.Writer
	o   Options
	err error // the first error returned by w
	// dense omits the empty lines between sections. gapDue means that one precedes the next line.
	dense, gapDue bool
}

func (s *screen) line(text string) {
	if s.gapDue && text != "" {
		text = "\n" + text
	}
	s.gapDue = false
	if s.err == nil {
		_, s.err = io.WriteString(s.w, strings.TrimRight(text, " ")+"\n")
	}
}

// gap ends a section. Several gaps in a row make one empty line.
func (s *screen) gap() { s.gapDue = !s.dense }

// The ANSI codes for text styles.
const bold, dim = "1", "2"

// paint colors text with an ANSI code.
func (s *screen) paint(code, text string) string {
	if !s.o.Colour || code == "" || text == "" {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

func (s *screen) heading(title i18n.Text) {
	s.line("")
	s.line(s.paint(bold, s.o.text(title)))
}

// item writes a mark and a wrapped text with a hanging indent.
func (s *screen) item(m Mark, text string) { s.hanging(s.paint(m.ansi(), m.sign()), text) }

func (s *screen) hanging(sign, text string) {
	for i, l := range wrap(text, s.o.width()-4) {
		if i == 0 {
			s.line("  " + sign + " " + l)
			continue
		}
		s.line("    " + l)
	}
}

// detail writes indented, dimmed text below an item.
func (s *screen) detail(text string) { s.paragraph("    ", dim, text) }

// paragraph writes wrapped text in the style of an ANSI code. Continued lines are always indented.
func (s *screen) paragraph(indent, code, text string) {
	for _, l := range wrap(text, s.o.width()-max(2, len(indent))) {
		s.line(indent + s.paint(code, l))
		indent = cmp.Or(indent, "  ")
	}
}

// grid writes a table in aligned columns.
func (s *screen) grid(t Table) {
	t = t.withoutEmptyColumns()
	widths := make([]int, len(t.Head))
	for i, h := range t.Head {
		widths[i] = columns(h)
	}
	for _, r := range t.Rows {
		for i, c := range r.Cells {
			widths[i] = max(widths[i], columns(oneLine(c)))
		}
	}
	s.line("    " + s.paint(dim, aligned(t.Head, widths)))
	for _, r := range t.Rows {
		s.line("  " + s.paint(r.Mark.ansi(), r.Mark.sign()) + " " + aligned(r.Cells, widths))
	}
}

func aligned(cells []string, widths []int) string {
	var out []string
	for i, c := range cells {
		out = append(out, padRight(oneLine(c), widths[i]))
	}
	return strings.TrimRight(strings.Join(out, "  "), " ")
}

// WriteTable writes a table without its empty columns.
func WriteTable(w io.Writer, t Table, o Options) error {
	s := &screen{w: w, o: o}
	s.grid(t)
	return s.err
}

// Items writes a heading and a list of texts, each with the mark m.
func Items(w io.Writer, head string, m Mark, texts []string, o Options) error {
	s := &screen{w: w, o: o}
	if head != "" {
		s.line("")
		s.line(s.paint(bold, head))
	}
	for _, t := range texts {
		s.item(m, t)
	}
	return s.err
}

// DenseItem writes a heading and its first item without a blank line. They share a line if the item is
// the only one, and fits.
func DenseItem(w io.Writer, head string, m Mark, text string, only bool, o Options) error {
	s := &screen{w: w, o: o}
	if lines := wrap(text, o.width()-4); only && len(lines) == 1 && columns(head+lines[0])+4 <= o.width() {
		s.line(s.paint(bold, head) + "  " + s.paint(m.ansi(), m.sign()) + " " + lines[0])
		return s.err
	}
	s.line(s.paint(bold, head))
	s.item(m, text)
	return s.err
}
