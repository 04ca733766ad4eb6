package command

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/recovery"
)

// explainNoPlan adds the next command to the error of a recovery that made no plan.
func explainNoPlan(sess *session.Session, err error, source cluster.Source) error {
	var refused *recovery.NoPlanError
	switch {
	case !errors.As(err, &refused), errors.Is(err, plan.ErrNoQuarantine):
		return err
	case errors.Is(err, plan.ErrHealthy) && source.ReplacesAll():
		return i18n.WithHint(err, "to discard the current data and go back to that source: `%s`", selection.RestoreCommand(source.String()))
	}
	return explainRefusal(sess, err, refused.Diagnosis, refused.CaseDir)
}

// explainRefusal adds the reason and the next steps to the error of a refused recovery. They come from
// the diagnosis, so that standard error is complete by itself.
func explainRefusal(sess *session.Session, err error, d diagnose.Diagnosis, directory casefile.Directory) error {
	savedIn := i18n.Textf("the diagnosis is saved in %s", directory.Dir)
	if errors.Is(err, plan.ErrHealthy) && !d.Continues() {
		return i18n.WithHint(err, "%s", savedIn)
	}
	var lines []i18n.Text
	for i, advice := range d.FurtherAdvice() {
		// The best advice, the choices that must not come before it, and the last resort.
		if i == 0 || advice.Action == diagnose.ActChoose || advice.Action == diagnose.ActGiveUp {
			lines = append(lines, advice.Text)
		}
	}
	lines = append(lines, stepHints(sess.RepeatFlagsIn(d), lines)...)
	err = plan.WithSummary(err, d)
	hint := i18n.Join(append(lines, savedIn), "\n")
	if o := sess.UI.Style(); !o.Verbose && !sess.UI.IsJSON() {
		err = abridgedError{err, report.Abridge(i18n.ErrorText(err), d, o)}
		hint = i18n.Verbatim(report.Abridge(hint, d, o))
	}
	return i18n.WithHint(err, "%s", hint)
}

// stepHints returns the next step after a refusal, without the advice that has been given.
func stepHints(d diagnose.Diagnosis, given []i18n.Text) (lines []i18n.Text) {
	step := d.Step
	if !step.Supply.IsZero() && !slices.Contains(i18n.Strings(given), step.Supply.String()) {
		lines = append(lines, step.Supply)
	}
	switch {
	case len(step.Hosts) > 0:
		return append(lines, i18n.Textf("next, run `%s` on %s, and then `%s`", step.Shell, strings.Join(step.Hosts, ", "), step.Then.String()))
	case step.Shell != "":
		return append(lines, i18n.Textf("next, run `%s`, and then `%s`", step.Shell, step.Then.String()))
	case d.Next != "" && !step.Salvor.IsPlain(): // a plain command would be refused again
		return append(lines, i18n.Textf("next, run `%s`", d.Next))
	case d.Cause != nil:
		return append(lines, i18n.Textf("run `salvor explain %s` for details, or `salvor diagnose` to check again", d.Cause.Code))
	}
	return append(lines, i18n.Textf("next, run `%s`", "salvor diagnose"))
}

// abridgedError is an error with a shorter message, which is already translated.
type abridgedError struct {
	err     error
	message string
}

func (e abridgedError) Text() i18n.Text { return i18n.Verbatim(e.message) }
func (e abridgedError) Error() string   { return e.Text().String() }
func (e abridgedError) Unwrap() error   { return e.err }

// diagnosisWriter writes a diagnosis in one of the forms of package report.
type diagnosisWriter func(io.Writer, diagnose.Diagnosis, cluster.Facts, report.Options) error

// diagnosisAbove returns a writer that leaves room on the screen for the error of a refusal.
func diagnosisAbove(refusal error) diagnosisWriter {
	return func(w io.Writer, d diagnose.Diagnosis, f cluster.Facts, o report.Options) error {
		var message strings.Builder
		exit.Print(&console.UI{Err: &message, Lang: string(o.Lang)}, refusal, exit.Code(refusal))
		return report.Refusal(w, d, f, message.String(), o)
	}
}
