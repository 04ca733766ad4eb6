package command

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

const (
	// minWidth is the width of the output, unless the terminal is wider.
	minWidth = 80
	// textColumn is where a check's text starts, after its mark and label.
	textColumn   = 18
	maxNameWidth = 40
)

// showStatus prints a report in one line for each check, plus the versions during an upgrade.
func showStatus(ui *console.UI, r status.Report) {
	name := fitStatus(r.Cluster, maxNameWidth)
	switch {
	case r.PartlyProtected():
		ui.Linef("Cluster %s is only partly protected.", name)
	case r.Safe:
		ui.Linef("Cluster %s is safe.", name)
	case r.State == status.Unknown:
		ui.Linef("Cluster %s is not known to be safe.", name)
	default:
		ui.Linef("Cluster %s is NOT safe.", name)
	}
	lang, width := ui.OutputLanguage(), minWidth
	if console.SupportsANSI(ui.Out) {
		width = max(width, ui.Style().Width)
	}
	row := func(label i18n.Text, c status.Check) report.Row {
		return report.Row{Mark: statusMark(c.State), Cells: []string{label.In(lang), fitStatus(c.Text.In(lang), width-textColumn)}}
	}
	rows := []report.Row{row(i18n.Textf("Health"), r.Health.Check), row(i18n.Textf("Backup"), r.Backup.Check)}
	if r.Survival != nil {
		rows = append(rows, row(i18n.Textf("Survives"), r.Survival.Check))
	}
	if r.Agent != nil {
		rows = append(rows, row(r.AgentLabel(), r.Agent.Check))
	}
	if !r.Managed {
		rows = append(rows, row(i18n.Textf("Shipped log"), r.Log.Check), row(i18n.Textf("Certificates"), r.Certificates.Check))
	}
	rows = append(rows, row(i18n.Textf("Drill"), r.Drill.Check), row(i18n.Textf("Quarantine"), r.Quarantine.Check))
	ui.Table(report.Table{Head: []string{"", ""}, Rows: rows})
	for _, c := range r.Checks() {
		if ui.Verbose && len(c.Facts) > 0 {
			ui.Linef("%s rests on: %s.", c.Label, report.FactList(c.Facts))
		}
	}
	if u := r.Health.Upgrade; u != nil {
		showUpgrade(ui, u)
	}
	if r.Next != "" {
		ui.Printf("\n%s\n", i18n.Textf("Next: %s", r.Next))
	}
}

func showUpgrade(ui *console.UI, u *diagnose.Upgrade) {
	_ = report.Upgrade(ui.Out, u, ui.Style()) // the next write fails too
	for _, skew := range u.Skew {
		ui.Linef("Unsupported: %s.", skew)
	}
}

// statusMark returns a tick also for a check that does not apply.
func statusMark(s status.State) report.Mark {
	if s.Good() {
		return report.MarkGood
	}
	return report.MarkOf(s)
}

// fitStatus escapes a text and cuts it to one line of at most width columns.
func fitStatus(text string, width int) string {
	text = cluster.PrintableLine(text)
	if report.Truncate(text, width) == text {
		return text
	}
	return report.Truncate(text, width-3) + "..."
}
