package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

// The exit codes. Keep exitCodesHelp in step with them.
const (
	codeOK          = 0
	codeError       = 1
	codeUsage       = 2
	codeFindings    = 3
	codeUnseen      = 4
	codeNoCandidate = 10
	codeLocked      = 11
	codeStale       = 12
	codeVerdict     = 13
	codeStopped     = 20
	codeCancelled   = 130
)

const exitCodesHelp = `Exit codes: 0 success, 1 error, 2 invalid usage, 3 problems found, 4 not enough
could be observed, 10 no usable source, 11 locked by another run, 12 plan is stale,
13 verification failed, 20 stopped for the operator (resumable), 130 canceled`

// These errors only select an exit code.
var (
	errFindings = i18n.Errorf("problems were found")
	errDeclined = i18n.Errorf("stopped: not approved, so nothing was changed")
)

// exitCode returns the exit code for an error. No other code chooses exit codes.
func exitCode(err error) int {
	var stopped *run.Stopped
	var usage usageError
	var workflowUsage workflow.UsageError
	var command commandExit
	switch {
	case errors.As(err, &command):
		return command.code
	case err == nil, errors.Is(err, plan.ErrHealthy), errors.Is(err, workflow.ErrNoneDue):
		return codeOK
	case errors.As(err, &usage), errors.As(err, &workflowUsage):
		return codeUsage
	case errors.Is(err, transport.ErrLocked):
		return codeLocked
	case errors.Is(err, errFindings), errors.Is(err, plan.ErrRefused), errors.Is(err, workflow.ErrIncomplete):
		return codeFindings
	case errors.Is(err, workflow.ErrUnobserved), errors.Is(err, plan.ErrInsufficientFacts):
		return codeUnseen
	case errors.Is(err, plan.ErrNoCandidate):
		return codeNoCandidate
	case errors.Is(err, workflow.ErrStale), errors.Is(err, workflow.ErrCaseClosed):
		return codeStale
	case errors.Is(err, workflow.ErrVerdict), errors.Is(err, workflow.ErrUnproven), errors.Is(err, errLogUnproven):
		return codeVerdict
	case errors.Is(err, context.Canceled):
		return codeCancelled
	case errors.As(err, &stopped), errors.Is(err, errDeclined):
		return codeStopped
	}
	return codeError
}

// alreadyReported reports whether the command's output has already explained err.
func alreadyReported(err error) bool {
	var command commandExit
	return errors.Is(err, errFindings) || errors.Is(err, workflow.ErrUnobserved) || errors.As(err, &command) && command.quiet
}

// errorDocument is an error with -o json. It is written to standard error.
type errorDocument struct {
	// Code is the exit code.
	Code int `json:"code"`
	// Error is the error message, in English.
	Error string `json:"error"`
	// Hint suggests what to do next.
	Hint string `json:"hint,omitempty"`
}

// printError writes an error and its hint to standard error.
func (a *app) printError(err error, code int) {
	advice := i18n.Hint(err)
	if a.output == "json" {
		_ = report.JSON(a.err, "Error", errorDocument{code, err.Error(), advice.String()})
		return
	}
	if alreadyReported(err) {
		return
	}
	text := strings.TrimSpace(i18n.ErrorText(err).In(a.language()))
	if text == context.Canceled.Error() {
		text = i18n.New("error.cancelled").In(a.language())
	}
	if advice.IsZero() && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)) {
		advice = i18n.Textf("free up space, or write to another disk: use --cases FOLDER for cases, or the command's own flag for its output file")
	}
	// Indent continuation lines, so that a name with a line break cannot fake another message.
	text = cluster.Printable(text)
	fmt.Fprintf(a.err, "salvor: %s\n", strings.ReplaceAll(text, "\n", "\n        "))
	for line := range strings.Lines(advice.In(a.language())) {
		fmt.Fprintf(a.err, "        → %s\n", cluster.Printable(strings.TrimSpace(line)))
	}
}
