// Package progress carries what an operation has to say to whoever runs it. The caller decides where
// the messages go and how they look.
package progress

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// Reporter presents the progress of an operation. The zero value is silent.
type Reporter struct {
	// Lang is the language of notifications. Style configures the reports written to a case.
	Lang  i18n.Language
	Style report.Options
	// Write receives each message.
	Write func(format string, args ...any)
	// Log receives the events of operations that run unattended.
	Log logging.Logger
	// Quiet suppresses informational messages, for machine-readable output.
	Quiet bool
	// Fetching is called when a backup download starts, and returns its progress callback. Both it and
	// its result may be nil.
	Fetching func() func(done, total int64)
}

// Print reports something that the operator needs to see.
func (r Reporter) Print(format string, args ...any) {
	if r.Write != nil {
		r.Write(format, args...)
	}
}

// Remark is Print for informational messages, which Quiet suppresses.
func (r Reporter) Remark(format string, args ...any) {
	if !r.Quiet {
		r.Print(format, args...)
	}
}
