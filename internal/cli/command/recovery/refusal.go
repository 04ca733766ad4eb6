package recovery

import (
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

// explainNoPlan adds the next command to the error of a recovery that made no plan.
func explainNoPlan(sess *session.Session, err error, source cluster.Source) error {
	var refused *workflow.NoPlanError
	switch {
	case !errors.As(err, &refused):
		return err
	case errors.Is(err, plan.ErrHealthy) && source.ReplacesAll():
		return i18n.WithHint(err, "to discard the current data and go back to that source: `%s`", selection.RestoreCommand(source.String()))
	}
	return explainRefusal(sess, err, refused.Diagnosis, refused.CaseDir)
}

// explainRefusal adds the reason and the next steps to the error of a refused recovery. They repeat the
// diagnosis, which is long and may have scrolled off the screen.
func explainRefusal(sess *session.Session, err error, d diagnose.Diagnosis, directory casefile.Directory) error {
	savedIn := i18n.Textf("the diagnosis is saved in %s", directory.Dir)
	if errors.Is(err, plan.ErrHealthy) {
		return i18n.WithHint(err, "%s", savedIn)
	}
	var lines []i18n.Text
	for i, advice := range d.Allowed {
		if i == 0 || advice.Action == diagnose.ActGiveUp { // the best advice, and the last resort
			lines = append(lines, advice.Text)
		}
	}
	switch kind := d.NextKind(); {
	case kind == diagnose.NextSpecific || kind == diagnose.NextOther: // a plain command would be refused again
		lines = append(lines, i18n.Textf("next, run `%s`", sess.RepeatFlagsIn(d).Next))
	case d.Cause != nil:
		lines = append(lines, i18n.Textf("run `salvor explain %s` for details, or `salvor diagnose` to check again", d.Cause.Code))
	default:
		lines = append(lines, i18n.Textf("next, run `%s`", "salvor diagnose"))
	}
	return i18n.WithHint(plan.WithSummary(err, d), "%s", i18n.Join(append(lines, savedIn), "\n"))
}
