// Package exit maps errors to exit codes, and prints the error that ends a command.
package exit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
)

// The exit codes. Keep Help in step with them.
const (
	OK          = 0
	Error       = 1
	Usage       = 2
	Findings    = 3
	Unseen      = 4
	NoCandidate = 10
	Locked      = 11
	Stale       = 12
	Verdict     = 13
	Stopped     = 20
	Cancelled   = 130
	ClosedPipe  = 141 // what a shell reports for SIGPIPE
)

// Help is the paragraph that ends the help of a command.
const Help = `Exit codes: 0 success, 1 error, 2 invalid usage, 3 problems found, 4 not enough
could be observed, 10 no usable source, 11 locked by another run, 12 plan is stale,
13 verification failed, 20 stopped for the operator (resumable), 130 canceled,
141 the output is no longer read`

// ErrFindings means that a command has found and printed problems.
var ErrFindings = i18n.Errorf("problems were found")

// ErrLogUnproven means that a test restore passed, except for the shipped log.
var ErrLogUnproven = i18n.Errorf("the backup is intact, but the shipped log after it cannot be replayed")

// Code returns the exit code for an error. No other code chooses exit codes.
func Code(err error) int {
	var stopped *run.Stopped
	var usage usageError
	var workflowUsage workflow.UsageError
	var command commandExit
	switch {
	case errors.As(err, &command):
		return command.code
	case err == nil, errors.Is(err, plan.ErrHealthy), errors.Is(err, certificates.ErrNoneDue):
		return OK
	case errors.As(err, &usage), errors.As(err, &workflowUsage):
		return Usage
	case errors.Is(err, transport.ErrLocked):
		return Locked
	case errors.Is(err, ErrFindings), errors.Is(err, plan.ErrRefused), errors.Is(err, workflow.ErrIncomplete):
		return Findings
	case errors.Is(err, workflow.ErrUnobserved), errors.Is(err, plan.ErrInsufficientFacts):
		return Unseen
	case errors.Is(err, plan.ErrNoCandidate):
		return NoCandidate
	case errors.Is(err, workflow.ErrStale), errors.Is(err, workflow.ErrClosed):
		return Stale
	case errors.Is(err, workflow.ErrVerdict), errors.Is(err, workflow.ErrUnproven), errors.Is(err, ErrLogUnproven):
		return Verdict
	case errors.Is(err, context.Canceled):
		return Cancelled
	case errors.As(err, &stopped), errors.Is(err, console.ErrDeclined):
		return Stopped
	}
	return Error
}

// AlreadyReported reports whether the command's output has already explained err.
func AlreadyReported(err error) bool {
	var command commandExit
	return errors.Is(err, ErrFindings) || errors.Is(err, workflow.ErrUnobserved) || errors.As(err, &command) && command.quiet
}

// ErrorDocument is an error with -o json. It is written to standard error.
type ErrorDocument struct {
	// Code is the exit code.
	Code int `json:"code"`
	// Error is the error message, in English.
	Error string `json:"error"`
	// Hint suggests what to do next.
	Hint string `json:"hint,omitempty"`
}

// Print writes an error and its hint to standard error.
func Print(ui *console.UI, err error, code int) {
	advice := i18n.Hint(err)
	if ui.IsJSON() {
		_ = report.JSON(ui.Err, "Error", ErrorDocument{code, err.Error(), advice.String()})
		return
	}
	if AlreadyReported(err) {
		return
	}
	text := strings.TrimSpace(i18n.ErrorText(err).In(ui.Language()))
	if text == context.Canceled.Error() {
		text = i18n.New("error.cancelled", "cancelled").In(ui.Language())
	}
	if advice.IsZero() && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)) {
		advice = i18n.Textf("free up space, or write to another disk: use --cases DIR for cases, or the command's own flag for its output file")
	}
	if ui.LogOptions.JSON && code != Usage { // after a usage error, there may be no log
		ui.Log.With("exitCode", code, "hint", advice.In(ui.Language())).Error("%s", text)
		return
	}
	// Indent continuation lines, so that a name with a line break cannot fake another message.
	text = cluster.Printable(text)
	fmt.Fprintf(ui.Err, "salvor: %s\n", strings.ReplaceAll(text, "\n", "\n        "))
	for line := range strings.Lines(advice.In(ui.Language())) {
		fmt.Fprintf(ui.Err, "        → %s\n", cluster.Printable(strings.TrimSpace(line)))
	}
}

// IfFindings returns err if it is not nil, and otherwise ErrFindings if found is set.
func IfFindings(found bool, err error) error {
	if err == nil && found {
		return ErrFindings
	}
	return err
}

// usageError reports an invalid command line.
type usageError struct{ error }

// Text returns the message of the embedded error, so that it stays translatable.
func (e usageError) Text() i18n.Text { return i18n.ErrorText(e.error) }

// Hint returns the hint of the embedded error. There is no Unwrap, because the cause must not change
// the exit code or suppress the message.
func (e usageError) Hint() i18n.Text { return i18n.Hint(e.error) }

// UsageError marks err as the result of an invalid command line.
func UsageError(err error) error { return usageError{err} }

// Usagef returns an error about an invalid command line.
func Usagef(format string, args ...any) error { return usageError{i18n.Errorf(format, args...)} }
