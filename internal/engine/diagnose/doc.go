// Package diagnose turns observed facts into a diagnosis: what is wrong, which copies of the data
// exist, and what to do next. It does no I/O, so the same facts always produce the same diagnosis.
// A fact that could not be read never counts as healthy.
//
// Diagnose is the entry point. The rules_*.go files define the findings, and the candidates*.go
// files rank the sources to recover from. See docs/design/source-selection.md.
package diagnose
