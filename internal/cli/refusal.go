package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

// explainNoPlan adds the next command to the error of a recovery that made no plan.
func (a *app) explainNoPlan(err error, source cluster.Source) error {
	var refused *workflow.NoPlanError
	switch {
	case !errors.As(err, &refused):
		return err
	case errors.Is(err, plan.ErrHealthy) && source.ReplacesAll():
		return i18n.WithHint(err, "to discard the current data and go back to that source: `%s`", diagnose.RestoreCommand(source.String()))
	}
	return a.refusal(err, refused.Diagnosis, refused.Folder)
}

// refusal is an error of a plan that was not made, with why and what to do now: who
// reads it has seen a long diagnosis go by.
func (a *app) refusal(err error, d diagnose.Diagnosis, folder casefile.Folder) error {
	kept := "what was found is kept in " + folder.Dir
	if errors.Is(err, plan.ErrHealthy) {
		return i18n.WithHint(err, "%s", kept)
	}
	if why := d.Summary.String(); !strings.Contains(err.Error(), why) {
		err = i18n.Errorf("%w: %s", err, why)
	}
	var lines []string
	for i, advice := range d.Allowed {
		if i == 0 || advice.Action == diagnose.ActGiveUp {
			lines = append(lines, advice.Text.In(a.spoken()))
		}
	}
	switch next := d.Next; {
	case next != "" && next != "salvor recover" && next != "salvor plan" && next != "salvor diagnose":
		lines = append(lines, fmt.Sprintf("the next command: `%s`", a.withFlags(d).Next))
	case d.Cause != nil:
		lines = append(lines, fmt.Sprintf("`salvor explain %s` tells more, and `salvor diagnose` looks again", d.Cause.Code))
	default:
		lines = append(lines, "the next command: `salvor diagnose`")
	}
	return i18n.WithHint(err, "%s", strings.Join(append(lines, kept), "\n"))
}

// spoken is the language of what becomes part of an error: in JSON that is English.
func (a *app) spoken() i18n.Language {
	if a.output == "json" {
		return i18n.English
	}
	return a.language()
}
