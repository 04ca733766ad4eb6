package pages

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/drills"
)

type drillView struct {
	page.Reading[drills.Trend]
	Charts []drillChart
	// Rows is sorted newest first.
	Rows    []drillRow
	Skipped excerpt[i18n.Text]
}

type drillRow struct {
	drill.Record
	State page.State
	Notes excerpt[i18n.Text]
}

func newDrillView(r page.Reading[drills.Trend]) drillView {
	v := drillView{Reading: r, Skipped: firstOf(3, r.Value.Skipped)}
	// The vault sorts by when a drill ended, and drills can overlap.
	records := slices.SortedStableFunc(slices.Values(r.Value.Records), func(a, b drill.Record) int { return a.At.Compare(b.At) })
	if len(records) == 0 {
		return v
	}
	rto, rpo := time.Duration(r.Value.Objectives.RTO), time.Duration(r.Value.Objectives.RPO)
	v.Charts = []drillChart{
		newDrillChart("rto", i18n.Textf("Recovery time (RTO)"), records, drill.Record.RTO, rto),
		newDrillChart("rpo", i18n.Textf("Data loss (RPO)"), records, drill.Record.Lost, rpo),
	}
	for _, record := range slices.Backward(records) {
		var notes []i18n.Text
		for _, f := range record.Findings {
			notes = append(notes, f.Text)
		}
		row := drillRow{record, page.OK, firstOf(3, notes)}
		if !record.Succeeded() {
			row.State = page.Problem
		} else if len(notes) > 0 || exceeds(record.RTO(), rto) || exceeds(record.Lost(), rpo) {
			row.State = page.Warning
		}
		v.Rows = append(v.Rows, row)
	}
	return v
}

// exceeds reports whether value misses an objective, which is zero if there is none.
func exceeds(value, objective time.Duration) bool { return objective > 0 && value > objective }
