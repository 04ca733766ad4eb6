// Package report renders Salvor's results in English and Chinese: diagnoses and plans for a
// terminal, and case reports as Markdown, HTML and JSON. It makes no decisions and changes nothing.
// All its messages come from package i18n.
package report
