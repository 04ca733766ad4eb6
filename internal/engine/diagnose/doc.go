// Package diagnose turns observed facts into a diagnosis: what is wrong, which copies of the data
// exist, and what to do next. It does no I/O, so the same facts always produce the same diagnosis.
// A fact that could not be read never counts as healthy.
//
// Diagnose is the entry point. It runs package rules to find the failures and package selection to
// choose the data, and then derives the scenario, the level, the advice and the next command.
// Both packages read the facts through internal/view and internal/history.
package diagnose
