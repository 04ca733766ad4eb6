package command

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/workflow/history"
)

// Without --verbose, a change has at most maxLines lines, and a value maxRunes characters.
const maxChangeLines, maxChangeRunes = 8, 100

// changeRow is one change of the list.
type changeRow struct {
	id, group, groupName, by, what string
	at                             time.Time
	lines                          []string
}

func changeRows(ui *console.UI, all []changes.Change) (rows []changeRow) {
	rows = make([]changeRow, 0, len(all))
	for _, c := range all {
		r := changeRow{c.ID, c.Group, c.GroupName, cmp.Or(c.By(), "?"), c.Text().In(ui.Language()), c.At, fieldLines(ui, c.Fields)}
		if !c.Unknown.IsZero() {
			r.lines = []string{ui.Sprintf("cannot be undone: %s", c.Unknown)}
		}
		rows = append(rows, r)
	}
	return rows
}

func showChanges(ui *console.UI, all ChangeList, facts cluster.Facts, undoFlags string) error {
	rows := changeRows(ui, all.Changes)
	for _, h := range all.Hosts {
		for _, c := range h.Changes {
			r := changeRow{id: cmp.Or(c.ID, "-"), by: "?", what: changes.Action(c.Kind).Text(h.Host + ":" + c.Name).In(ui.Language()), at: c.At, lines: ui.Style().FileDiff(c)}
			position := slices.IndexFunc(rows, func(other changeRow) bool { return other.at.Before(r.at) })
			if position < 0 {
				position = len(rows)
			}
			rows = slices.Insert(rows, position, r)
		}
	}
	writeChangeRows(ui, ui.Out, rows)
	showCoverage(ui, all.List)
	hasIDs := slices.ContainsFunc(rows, func(r changeRow) bool { return r.id != "-" })
	if err := report.HostChanges(ui.Out, facts, ui.Style()); err != nil || !hasIDs {
		return cmp.Or(err, ui.WriteError())
	}
	if len(all.Sources) > 0 && all.Sources[0].Kind == history.Rewind {
		return ui.Linef("To apply changes again: salvor undo%s ID [ID …]", undoFlags)
	}
	return ui.Linef("To undo changes: salvor undo%s ID [ID …]", undoFlags)
}

func writeChangeRows(ui *console.UI, out io.Writer, rows []changeRow) {
	if len(rows) == 0 {
		return
	}
	w := bufio.NewWriter(out)
	defer w.Flush()
	layout, byWidth, today := time.TimeOnly, 2, time.Now().Format(time.DateOnly)
	for _, r := range rows {
		if byWidth = max(byWidth, len(r.by)); !r.at.IsZero() && r.at.Local().Format(time.DateOnly) != today {
			layout = time.DateTime
		}
	}
	line := func(id, at, by, what string) {
		fmt.Fprintln(w, cluster.PrintableLine(fmt.Sprintf("%-13s  %-*s  %-*s  %s", id, len(layout), at, min(byWidth, 28), by, what)))
	}
	line("ID", ui.Sprintf("TIME"), ui.Sprintf("BY"), ui.Sprintf("CHANGE"))
	for i, r := range rows {
		at := "?"
		if !r.at.IsZero() {
			at = r.at.Local().Format(layout)
		}
		if r.group != "" && (i == 0 || rows[i-1].group != r.group) {
			line(r.group, at, r.by, strings.TrimSpace(ui.Sprintf("group:")+" "+r.groupName))
		}
		if r.group != "" {
			r.id, r.what = " "+r.id, "  "+r.what
		}
		line(r.id, at, r.by, r.what)
		writeIndented(w, "             ", r.lines)
	}
	fmt.Fprintln(w)
}

func writeIndented(w io.Writer, indent string, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(w, cluster.PrintableLine(indent+line))
	}
}

func fieldLines(ui *console.UI, fields []changes.Field) (lines []string) {
	short := func(value string) string {
		if runes := []rune(value); len(runes) > maxChangeRunes && !ui.Verbose {
			return string(runes[:maxChangeRunes]) + "…"
		}
		return value
	}
	for _, f := range fields {
		f.Old, f.New = short(f.Old), short(f.New)
		lines = append(lines, f.Text().In(ui.Language()))
		for _, l := range f.Lines {
			lines = append(lines, "  "+l.Op+" "+short(strings.ReplaceAll(l.Text, "\t", "  ")))
		}
	}
	if len(lines) > maxChangeLines && !ui.Verbose {
		return append(lines[:maxChangeLines-1], ui.Sprintf("… %d more {line|lines} (--verbose shows all)", len(lines)-maxChangeLines+1))
	}
	return lines
}

// showCoverage says what the list of the objects' changes is based on, and what it lacks.
func showCoverage(ui *console.UI, l history.List) {
	for _, s := range l.Sources {
		ui.Linef("%s", s.TextIn(time.Local))
	}
	if len(l.Changes) == 0 && len(l.Sources) > 0 {
		ui.Linef("No change to an object was found there.")
	}
	for _, warning := range l.Warnings(time.Now()) {
		ui.Linef("Note: %s", warning)
	}
}
