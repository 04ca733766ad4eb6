package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// This file has the methods that commands print with. Each format is a message key (see
// i18n.Textf), so it must be a constant. Errors and Texts among the arguments are translated too.

// language returns the language that --lang selects.
func (a *app) language() i18n.Language { return i18n.Language(a.lang) }

// outputLanguage is like language, but returns English with -o json, which scripts read.
func (a *app) outputLanguage() i18n.Language {
	if a.output == "json" {
		return i18n.English
	}
	return a.language()
}

// sprintfIn returns a formatted message in language l.
func sprintfIn(l i18n.Language, format string, args ...any) string {
	return i18n.Textf(format, args...).In(l)
}

// sprintf returns a formatted message in the output language.
func (a *app) sprintf(format string, args ...any) string {
	return sprintfIn(a.outputLanguage(), format, args...)
}

// message returns the message with the given ID in the language of --lang.
func (a *app) message(key string, args ...any) string { return i18n.New(key, args...).In(a.language()) }

// translateAll returns each text in the language of --lang.
func (a *app) translateAll(all []i18n.Text) (out []string) {
	for _, t := range all {
		out = append(out, t.In(a.language()))
	}
	return out
}

// printf writes a message to standard output.
func (a *app) printf(format string, args ...any) error {
	_, err := io.WriteString(a.out, a.sprintf(format, args...))
	return err
}

// printUnlessJSON is like printf, but prints nothing if standard output is reserved for a JSON
// document.
func (a *app) printUnlessJSON(format string, args ...any) error {
	if a.output == "json" {
		return nil
	}
	return a.printf(format, args...)
}

// printEscaped is like printf, but escapes control characters other than line breaks. Use it for
// output that includes untrusted data, such as keys and file names.
func (a *app) printEscaped(format string, args ...any) error {
	_, err := io.WriteString(a.out, cluster.Printable(a.sprintf(format, args...)))
	return err
}

// printLine writes exactly one line to standard output. Line breaks in the arguments are escaped.
func (a *app) printLine(format string, args ...any) error {
	_, err := io.WriteString(a.out, cluster.PrintableLine(a.sprintf(format, args...))+"\n")
	return err
}

// printParagraphs writes each text to standard output as one escaped line, after an empty line.
func (a *app) printParagraphs(all ...i18n.Text) (err error) {
	for _, s := range a.translateAll(all) {
		err = errors.Join(err, a.printf("\n%s\n", cluster.PrintableLine(s)))
	}
	return err
}

// printNotice writes one escaped line to standard error, in the language of --lang.
func (a *app) printNotice(format string, args ...any) {
	_, _ = io.WriteString(a.err, cluster.PrintableLine(sprintfIn(a.language(), format, args...))+"\n")
}

// printProgress writes a progress message to standard error, unless the output is JSON.
func (a *app) printProgress(format string, args ...any) {
	if a.output != "json" {
		fmt.Fprintln(a.err, a.sprintf(format, args...))
	}
}

// nameOrNone returns s, or the word "none" if s is empty.
func nameOrNone(s string) i18n.Text {
	if s == "" {
		return i18n.Textf("none")
	}
	return i18n.Verbatim(s)
}
