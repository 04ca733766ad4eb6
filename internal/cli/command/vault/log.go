package vault

import (
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
)

func logFailed(c backup.LogCheck) bool { return !c.OK }

// showLogChecks prints a line for each target, and what to do about failures.
func showLogChecks(ui *console.UI, all []backup.LogCheck) {
	for _, c := range all {
		if c.OK {
			ui.Linef("%s", ui.Message("log.checked", c.Target, c.First, c.Last))
		}
		for _, problem := range i18n.RecordedAll(c.Problems, c.ProblemTexts) {
			ui.Linef("%s", ui.Message("log.check-failed", c.Target, problem))
		}
	}
	if slices.ContainsFunc(all, logFailed) {
		ui.Linef("%s", ui.Message("log.check-advice"))
	}
}
