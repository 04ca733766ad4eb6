package command

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/velero"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/engine/report"
)

type veleroOptions struct {
	velero.Options
	location string
}

func (o *veleroOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.location, "velero", "", "check the Velero backups in this `LOCATION`: s3://BUCKET[/PREFIX][?endpoint=URL] or a directory")
	f.DurationVar(&o.MaxAge, "max-age", 8*24*time.Hour, "with --velero, require a backup that is at most this old; 0 means no limit")
	f.BoolVar(&o.All, "all", false, "check all Velero backups, not only the newest of each schedule")
}

func (o *veleroOptions) run(ctx context.Context, ui *console.UI, vaultFlags *flags.Vault) error {
	switch {
	case o.location == "":
		return exit.Usagef("to check Velero's backups, pass their location: --velero s3://BUCKET[/PREFIX]")
	case len(vaultFlags.Targets) > 0 || ui.Format == "prometheus":
		return exit.Usagef("--velero cannot be combined with --target or -o prometheus")
	}
	t, err := backup.ForeignTarget("velero", o.location)
	if err != nil {
		return exit.UsageError(err)
	}
	o.Now = time.Now()
	s, err := velero.Check(ctx, t, o.Options)
	if err != nil {
		return err
	}
	ui.JSON("VeleroStatus", s)
	showVelero(ui, s, o.Now)
	return exit.IfFindings(!s.OK, nil)
}

// maxVeleroProblems is how many problems of a backup are shown without --verbose.
const maxVeleroProblems = 4

func showVelero(ui *console.UI, s velero.Status, now time.Time) {
	for _, b := range s.Backups {
		ui.Linef("%s: %s, %s old", b.Name, b.Phase, i18n.Ago(now.Sub(b.At)))
		problems := ui.TranslateAll(b.Problems)
		if more := len(problems) - maxVeleroProblems; more > 1 && !ui.Verbose {
			problems = append(problems[:maxVeleroProblems], ui.Sprintf("%d more {problem|problems}: --verbose shows {it|them}.", more))
		}
		ui.Items("", report.MarkBad, problems)
		if len(problems) == 0 && b.Finished() {
			ui.Items("", report.MarkGood, []string{describeSoundBackup(ui, b)})
		}
	}
	if len(s.Backups) > 0 {
		ui.Printf("\n")
	}
	for _, p := range s.Problems {
		ui.Linef("%s", p)
	}
	if s.OK {
		ui.Linef("OK (Velero backups checked: %d of %d)", len(s.Backups), s.Total)
	} else {
		ui.Linef("NOT OK (Velero backups checked: %d of %d)", len(s.Backups), s.Total)
	}
}

func describeSoundBackup(ui *console.UI, b velero.Backup) string {
	inBucket := 0
	for _, c := range b.Claims {
		if c.InBucket {
			inBucket++
		}
	}
	return ui.Sprintf("Objects: %d. PVCs with data in the bucket: %d, with only a snapshot: %d.", b.Objects, inBucket, len(b.Claims)-inBucket)
}
