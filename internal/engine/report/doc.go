// Package report renders Salvor's results in English and Chinese: diagnoses and plans for a
// terminal, and case reports as Markdown, HTML and JSON. A report tells a whole incident, which can
// span several cases. The package makes no decisions and changes nothing.
// All its messages come from package i18n.
package report
