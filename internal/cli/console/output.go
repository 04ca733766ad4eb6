// Package console prints results and progress, and prompts the operator. It decides how output
// looks on a terminal, in a pipe and in each language, but not what a command prints.
//
// Each format is a message key (see i18n.Textf), so it must be a constant. Errors and Texts among
// the arguments are translated too.
package console

import (
	"errors"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// Language returns the language that --lang selects.
func (ui *UI) Language() i18n.Language { return i18n.Language(ui.Lang) }

// OutputLanguage is like language, but returns English with -o json, which scripts read.
func (ui *UI) OutputLanguage() i18n.Language {
	if ui.Format == "json" {
		return i18n.English
	}
	return ui.Language()
}

// SprintfIn returns a formatted message in language l.
func SprintfIn(l i18n.Language, format string, args ...any) string {
	return i18n.Textf(format, args...).In(l)
}

// Sprintf returns a formatted message in the output language.
func (ui *UI) Sprintf(format string, args ...any) string {
	return SprintfIn(ui.OutputLanguage(), format, args...)
}

// Message returns the message with the given ID in the language of --lang.
func (ui *UI) Message(key string, args ...any) string {
	return i18n.New(key, args...).In(ui.Language())
}

// TranslateAll returns each text in the language of --lang.
func (ui *UI) TranslateAll(all []i18n.Text) (out []string) {
	for _, t := range all {
		out = append(out, t.In(ui.Language()))
	}
	return out
}

// Printf writes a message to standard output.
func (ui *UI) Printf(format string, args ...any) error {
	_, err := io.WriteString(ui.Out, ui.Sprintf(format, args...))
	return err
}

// PrintUnlessJSON is like printf, but prints nothing if standard output is reserved for a JSON
// document.
func (ui *UI) PrintUnlessJSON(format string, args ...any) error {
	if ui.Format == "json" {
		return nil
	}
	return ui.Printf(format, args...)
}

// PrintEscaped is like printf, but escapes control characters other than line breaks. Use it for
// output that includes untrusted data, such as keys and file names.
func (ui *UI) PrintEscaped(format string, args ...any) error {
	_, err := io.WriteString(ui.Out, cluster.Printable(ui.Sprintf(format, args...)))
	return err
}

// Linef writes exactly one line to standard output. Line breaks in the arguments are escaped.
func (ui *UI) Linef(format string, args ...any) error {
	_, err := io.WriteString(ui.Out, cluster.PrintableLine(ui.Sprintf(format, args...))+"\n")
	return err
}

// PrintParagraphs writes each text to standard output as one escaped line, after an empty line.
func (ui *UI) PrintParagraphs(all ...i18n.Text) (err error) {
	for _, s := range ui.TranslateAll(all) {
		err = errors.Join(err, ui.Printf("\n%s\n", cluster.PrintableLine(s)))
	}
	return err
}

// Noticef writes one escaped line to standard error, in the language of --lang.
func (ui *UI) Noticef(format string, args ...any) {
	_, _ = io.WriteString(ui.Err, cluster.PrintableLine(SprintfIn(ui.Language(), format, args...))+"\n")
}

// Progressf writes a progress message to standard error, unless the output is JSON.
func (ui *UI) Progressf(format string, args ...any) {
	if ui.Format != "json" {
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

func MarkOf(good bool) report.Mark {
	if good {
		return report.MarkGood
	}
	return report.MarkBad
}

func (ui *UI) Page(p report.Page) error {
	if ui.Format == "html" {
		return p.HTML(ui.Out)
	}
	return p.Markdown(ui.Out)
}

// NewTable returns an empty table whose headers are the messages "column.NAME".
func (ui *UI) NewTable(columns ...string) (t report.Table) {
	for _, c := range columns {
		t.Head = append(t.Head, ui.Message("column."+c))
	}
	return t
}
