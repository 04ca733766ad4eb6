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

// The exit codes; every help text lists them.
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

const exitCodes = `Exit codes: 0 ok · 1 error · 2 usage · 3 findings exist · 4 too little could be
observed to say · 10 no usable candidate · 11 locked by another run · 12 plan
stale · 13 verification failed · 20 stopped for the operator, resumable ·
130 cancelled`

// Errors that stand for an exit code and nothing else.
var (
	errFindings = i18n.Errorf("findings exist")
	errDeclined = i18n.Errorf("stopped: nothing was agreed to, nothing was done")
)

// usageError is a wrong command line.
type usageError struct{ error }

// exitCode is the one place where an error becomes a number.
func exitCode(err error) int {
	var stopped *run.Stopped
	var usage usageError
	var senseless workflow.UsageError
	var command commandExit
	switch {
	case errors.As(err, &command):
		return command.code
	case err == nil, errors.Is(err, plan.ErrHealthy), errors.Is(err, workflow.ErrNoneDue):
		return codeOK
	case errors.As(err, &usage), errors.As(err, &senseless):
		return codeUsage
	case errors.Is(err, transport.ErrLocked):
		return codeLocked
	case errors.Is(err, errFindings), errors.Is(err, plan.ErrRefused), errors.Is(err, workflow.ErrIncomplete):
		return codeFindings
	case errors.Is(err, workflow.ErrUnseen), errors.Is(err, plan.ErrUnseen):
		return codeUnseen
	case errors.Is(err, plan.ErrNoCandidate):
		return codeNoCandidate
	case errors.Is(err, workflow.ErrStale), errors.Is(err, workflow.ErrOver):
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

// silent are errors whose message was already the command's output.
func silent(err error) bool {
	var command commandExit
	return errors.Is(err, errFindings) || errors.Is(err, workflow.ErrUnseen) || errors.As(err, &command) && command.quiet
}

// errorDocument is an error under -o json, on standard error.
type errorDocument struct {
	// Code is the exit code.
	Code int `json:"code"`
	// Error is what happened, in English.
	Error string `json:"error"`
	// Hint is what to do about it.
	Hint string `json:"hint,omitempty"`
}

// complain tells the operator what went wrong and what to do now.
func (a *app) complain(err error, code int) {
	advice := i18n.Hint(err)
	if a.output == "json" {
		_ = report.JSON(a.err, "Error", errorDocument{code, err.Error(), advice.String()})
		return
	}
	if silent(err) {
		return
	}
	text := strings.TrimSpace(i18n.ErrorText(err).In(a.language()))
	if text == context.Canceled.Error() {
		text = i18n.New("error.cancelled").In(a.language())
	}
	if advice.IsZero() && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)) {
		advice = i18n.Textf("make room there, or write to another disk: --cases FOLDER for cases, the flag that names the file for others")
	}
	// Further lines are indented: a name that holds a line break forges none.
	text = cluster.Printable(text)
	fmt.Fprintf(a.err, "salvor: %s\n", strings.ReplaceAll(text, "\n", "\n        "))
	for line := range strings.Lines(advice.In(a.language())) {
		fmt.Fprintf(a.err, "        → %s\n", cluster.Printable(strings.TrimSpace(line)))
	}
}
