package pages

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
)

// chartPercent is an SVG coordinate that scales with the chart, while the text keeps its size.
type chartPercent float64

func (p chartPercent) String() string { return fmt.Sprintf("%.1f%%", float64(p)) }

type chartTick struct {
	At    chartPercent
	Label i18n.Text
}

// drillChart plots one measurement of the drills against their time.
type drillChart struct {
	ID          string
	Title       i18n.Text
	Objective   time.Duration
	ObjectiveY  chartPercent
	Ticks       []chartTick
	Points      []chartPoint
	Lines       []chartLine
	First, Last chartPoint
}

// chartPoint is one drill. A failed drill measured nothing, so it has no Y, no Value and no lines.
type chartPoint struct {
	X, Y   chartPercent
	At     time.Time
	Value  time.Duration
	State  page.State
	Failed bool
}

type chartLine struct{ From, To chartPoint }

// newDrillChart needs at least one record, and takes them oldest first.
func newDrillChart(id string, title i18n.Text, records []drill.Record, measure func(drill.Record) time.Duration, objective time.Duration) drillChart {
	highest := objective
	for _, r := range records {
		if r.Succeeded() {
			highest = max(highest, measure(r))
		}
	}
	step := tickStep(highest)
	top := (highest/step + 1) * step
	y := func(d time.Duration) chartPercent { return chartPercent(100 - 100*float64(max(d, 0))/float64(top)) }
	c := drillChart{ID: id, Title: title, Objective: objective, ObjectiveY: y(objective), Ticks: []chartTick{{100, i18n.Verbatim("0")}}}
	for i := range highest/step + 1 {
		c.Ticks = append(c.Ticks, chartTick{y((i + 1) * step), page.Duration((i + 1) * step)})
	}
	span := records[len(records)-1].At.Sub(records[0].At)
	for i, r := range records {
		p := chartPoint{X: 50, At: r.At.UTC(), State: page.Problem, Failed: !r.Succeeded()}
		if span > 0 {
			p.X = chartPercent(3 + 94*float64(r.At.Sub(records[0].At))/float64(span))
		}
		if !p.Failed {
			p.Value, p.Y, p.State = measure(r), y(measure(r)), page.OK
			if exceeds(p.Value, objective) {
				p.State = page.Warning
			}
			if i > 0 && !c.Last.Failed {
				c.Lines = append(c.Lines, chartLine{c.Last, p})
			}
		}
		c.Points, c.Last = append(c.Points, p), p
	}
	c.First = c.Points[0]
	return c
}

// tickStep returns a round duration of which at most four exceed highest.
func tickStep(highest time.Duration) time.Duration {
	const s, m, h = time.Second, time.Minute, time.Hour
	for _, step := range []time.Duration{s, 2 * s, 5 * s, 10 * s, 30 * s, m, 2 * m, 5 * m, 10 * m, 30 * m, h, 2 * h, 6 * h, 12 * h} {
		if 4*step > highest {
			return step
		}
	}
	return (highest / 4).Truncate(24*h) + 24*h
}
