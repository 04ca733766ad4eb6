// Package console prints results and progress, and prompts the operator. It decides how output
// looks on a terminal, in a pipe and in each language, but not what a command prints.
//
// Each format is a message key (see i18n.Textf), so it must be a constant. Errors and Texts among
// the arguments are translated too.
//
// With -o json, only UI.JSON and UI.Raw write to standard output. As with a bufio.Writer, the methods
// that write to it remember the first error and return it. A command need not check each call,
// because it fails with that error when it ends.
package console

import (
	"cmp"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// IsJSON reports whether standard output is reserved for a JSON document.
func (ui *UI) IsJSON() bool { return ui.Format == "json" }

// Language returns the language that --lang selects.
func (ui *UI) Language() i18n.Language { return i18n.Language(ui.Lang) }

// OutputLanguage is like Language, but returns English with -o json, which scripts read.
func (ui *UI) OutputLanguage() i18n.Language {
	if ui.IsJSON() {
		return i18n.English
	}
	return ui.Language()
}

func sprintfIn(l i18n.Language, format string, args ...any) string {
	return i18n.Textf(format, args...).In(l)
}

// Sprintf returns a formatted message in the output language.
func (ui *UI) Sprintf(format string, args ...any) string {
	return sprintfIn(ui.OutputLanguage(), format, args...)
}

// Message is like Sprintf for a message with an ID.
func (ui *UI) Message(id, format string, args ...any) string {
	return i18n.New(id, format, args...).In(ui.OutputLanguage())
}

// TranslateAll returns each text in the language of --lang.
func (ui *UI) TranslateAll(texts []i18n.Text) (out []string) {
	for _, t := range texts {
		out = append(out, t.In(ui.Language()))
	}
	return out
}

// Printf writes a message to standard output. Control characters other than line breaks and tabs
// are escaped, because keys and file names are untrusted.
func (ui *UI) Printf(format string, args ...any) error {
	return ui.unlessJSON(func() error { return ui.Raw(cluster.Printable(ui.Sprintf(format, args...))) })
}

// Linef is like Printf for exactly one line. Line breaks in the arguments are escaped.
func (ui *UI) Linef(format string, args ...any) error {
	return ui.Printf("%s\n", cluster.PrintableLine(ui.Sprintf(format, args...)))
}

// Paragraphs writes each text as one line, after an empty line.
func (ui *UI) Paragraphs(all ...i18n.Text) error {
	for _, s := range ui.TranslateAll(all) {
		ui.Printf("\n%s\n", cluster.PrintableLine(s))
	}
	return ui.writeErr
}

// Table writes a table.
func (ui *UI) Table(t report.Table) error {
	return ui.unlessJSON(func() error { return report.WriteTable(ui.Out, t, ui.Style()) })
}

// Items writes a list under a heading, which may be empty.
func (ui *UI) Items(head string, mark report.Mark, items []string) error {
	return ui.unlessJSON(func() error { return report.Items(ui.Out, head, mark, items, ui.Style()) })
}

// JSON writes the command's result document with -o json, and otherwise nothing.
func (ui *UI) JSON(kind string, document any) error {
	if ui.IsJSON() {
		ui.writeErr = cmp.Or(ui.writeErr, report.JSON(ui.Out, kind, document))
	}
	return ui.writeErr
}

// Raw writes data for other programs, such as YAML or metrics, unchanged and in any format.
func (ui *UI) Raw(data string) error {
	_, err := io.WriteString(ui.Out, data)
	ui.writeErr = cmp.Or(ui.writeErr, err)
	return ui.writeErr
}

// unlessJSON calls write, unless standard output is reserved for a JSON document.
func (ui *UI) unlessJSON(write func() error) error {
	if !ui.IsJSON() {
		ui.writeErr = cmp.Or(ui.writeErr, write())
	}
	return ui.writeErr
}

// WriteError returns the first error in writing to standard output.
func (ui *UI) WriteError() error { return ui.writeErr }

// Noticef writes one escaped line to standard error, in the language of --lang.
func (ui *UI) Noticef(format string, args ...any) {
	_, _ = io.WriteString(ui.Err, cluster.PrintableLine(sprintfIn(ui.Language(), format, args...))+"\n")
}

// Progressf writes a progress message to standard error, unless the output is JSON.
func (ui *UI) Progressf(format string, args ...any) {
	if !ui.IsJSON() {
		fmt.Fprintln(ui.Err, ui.Sprintf(format, args...))
	}
}

// NameOrNone returns s, or the word "none" if s is empty.
func NameOrNone(s string) i18n.Text {
	if s == "" {
		return i18n.Textf("none")
	}
	return i18n.Verbatim(s)
}

// MarkOf returns the mark for a row that is good or bad.
func MarkOf(good bool) report.Mark {
	if good {
		return report.MarkGood
	}
	return report.MarkBad
}
