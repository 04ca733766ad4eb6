package pages

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// slots is the resolution of the axis: each slot can be clicked, and has at most one mark in each lane.
const slots = 100

// minBarWidth keeps a gap of seconds visible on an axis of days.
const minBarWidth = 0.3

// axis is the geometry of the chart.
type axis struct {
	Ticks                      []axisTick
	Covered, Gaps, Unsearched  []axisBar
	Backups, Proofs, Deletions []axisMark
	Slots                      []slot
	// Cursor is the position of the picked point, or nil.
	Cursor *percentOfWindow
	// HasLog is false if the lanes for the log and its deletions are left out.
	HasLog bool
}

// Below returns the vertical position that is offset pixels below the lanes.
func (a axis) Below(offset int) int {
	const laneHeight = 30
	if a.HasLog {
		return 4*laneHeight + offset
	}
	return 2*laneHeight + offset
}

type axisBar struct{ X, Width percentOfWindow }

type slot struct {
	axisBar
	Point backups.Point
}

type axisMark struct {
	X     percentOfWindow
	At    time.Time
	State page.State
	Label i18n.Text
	Point backups.Point
	// More counts the other marks in its slot.
	More int
}

// Axis lays out the chart.
func (v *pointsView) Axis() axis {
	w := v.Window
	a := axis{Ticks: w.ticks(), Covered: w.bars(v.Covered...), Gaps: w.bars(v.Gaps()...), Slots: w.slots()}
	a.HasLog = !v.Managed || len(v.Covered) > 0
	var taken, proofs, deletions []axisMark
	for _, b := range v.Backups {
		if b.Origin() == retention.Foreign {
			continue
		}
		row := backupRow{b}
		taken = append(taken, axisMark{At: b.Created, State: row.State(), Label: i18n.Textf("backup %s", b.ID), Point: row.Point()})
		for _, p := range b.Entry().Proofs {
			m := axisMark{At: p.When, State: page.OK, Label: i18n.Textf("Backup %s passed a test restore", b.ID), Point: row.Point()}
			if !p.Passed {
				m.State, m.Label = page.Problem, i18n.Textf("Backup %s failed a test restore", b.ID)
			}
			proofs = append(proofs, m)
		}
	}
	for _, e := range v.Deletions.Value.Events {
		row := deletionRow{e}
		deletions = append(deletions, axisMark{At: e.At, State: row.State(), Label: i18n.Verbatim(e.Subject), Point: row.Point()})
	}
	a.Backups, a.Proofs, a.Deletions = w.place(taken), w.place(proofs), w.place(deletions)
	if !v.Deletions.Ready() {
		a.Unsearched = w.bars(w.Period)
	} else {
		a.Unsearched = w.bars(backups.Period{To: v.Deletions.Value.Since})
	}
	if w.Has(v.Picked.At) {
		x := w.x(v.Picked.At)
		a.Cursor = &x
	}
	return a
}

// bars clips sorted periods to the window, and joins those that would touch.
func (w window) bars(periods ...backups.Period) (all []axisBar) {
	for _, p := range periods {
		if !p.To.After(w.From) || p.From.After(w.To) {
			continue
		}
		from := min(w.x(p.From), 100-minBarWidth)
		to := max(w.x(p.To), from+minBarWidth)
		if n := len(all) - 1; n >= 0 && from <= all[n].X+all[n].Width {
			from, all = all[n].X, all[:n]
		}
		all = append(all, axisBar{from, to - from})
	}
	return all
}

// place positions the marks that are in the window. Of several in one slot it keeps the first, unless a
// later one shows a problem.
func (w window) place(marks []axisMark) (placed []axisMark) {
	bySlot := map[int]int{}
	for _, m := range marks {
		if !w.Has(m.At) {
			continue
		}
		m.X = w.x(m.At)
		n := min(int(m.X*slots/100), slots-1)
		i, taken := bySlot[n]
		switch {
		case !taken:
			bySlot[n] = len(placed)
			placed = append(placed, m)
		case m.State == page.Problem && placed[i].State != page.Problem:
			m.More = placed[i].More + 1
			placed[i] = m
		default:
			placed[i].More++
		}
	}
	return placed
}

// slots returns the areas that pick the time at their center.
func (w window) slots() (all []slot) {
	const width = percentOfWindow(100) / slots
	step := w.Length() / slots
	for i := range slots {
		at := w.From.Add(step*time.Duration(i) + step/2).Round(time.Second)
		all = append(all, slot{axisBar{percentOfWindow(i) * width, width}, backups.Point{At: at}})
	}
	return all
}
