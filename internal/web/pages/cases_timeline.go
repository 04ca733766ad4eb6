package pages

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/page"
)

const (
	// phaseColors is the number of colors in cases.css.
	phaseColors = 8
	// The narrowest bar, and the narrowest one with a number, in percent of the axis.
	minBar, minNumberedBar = 0.6, 4.0
)

// casePhase is a row in the list of phases, which is also the legend of the chart.
type casePhase struct {
	report.PhaseProgress
	Number, Color int
	Where         string
	Icon          page.State
	Listed        shortList[caseStep]
}

type caseStep struct {
	report.StepProgress
	Icon page.State
}

// progressState returns "" for work that has not begun.
func progressState(s report.State) page.State {
	return map[report.State]page.State{report.StateRunning: page.Running, report.StateDone: page.OK,
		report.StateFailed: page.Problem, report.StateSkipped: page.Warning, report.StateInterrupted: page.Warning}[s]
}

// Phases returns the phases with their steps.
func (d caseDetails) Phases() (all []casePhase) {
	for i, p := range d.Timeline.Phases {
		var steps []caseStep
		for _, s := range p.Steps {
			steps = append(steps, caseStep{s, progressState(s.State)})
		}
		where := report.Phase{Hosts: p.Hosts}.Where(report.Options{Lang: d.Report.Lang})
		all = append(all, casePhase{p, i + 1, i % phaseColors, where, progressState(p.State), shorten(steps)})
	}
	return all
}

// stepChart has a lane for each host. Its axis omits the pauses between runs, which can last for days.
type stepChart struct {
	Lanes       shortList[lane]
	Half, Total time.Duration
	// Resumes are the positions at which a later run begins.
	Resumes []percentOfRun
}

type lane struct {
	Host string
	Bars []stepBar
}

type stepBar struct {
	report.Span
	X, Width, Middle percentOfRun
	Number, Color    int
	Title            i18n.Text
}

// Numbered reports whether the phase's number fits on the bar.
func (b stepBar) Numbered() bool { return b.Width >= minNumberedBar }

type percentOfRun float64

func (p percentOfRun) String() string { return fmt.Sprintf("%.2f%%", float64(p)) }

// Chart returns the chart, or nil if the plan has not begun.
func (d caseDetails) Chart() *stepChart {
	t := d.Timeline
	if len(t.Runs) == 0 {
		return nil
	}
	var c stepChart
	var offsets []time.Duration
	for _, run := range t.Runs {
		offsets, c.Total = append(offsets, c.Total), c.Total+run.Duration()
	}
	scale := func(d time.Duration) percentOfRun { return 100 * percentOfRun(d) / percentOfRun(max(c.Total, 1)) }
	for _, offset := range offsets[1:] {
		c.Resumes = append(c.Resumes, scale(offset))
	}
	var lanes []lane
	for _, host := range t.Hosts {
		l := lane{Host: host.Host}
		for _, s := range host.Spans {
			width := max(scale(s.Duration()), minBar)
			x := min(scale(offsets[s.Run]+s.Start.Sub(t.Runs[s.Run].Start)), 100-width)
			l.Bars = append(l.Bars, stepBar{s, x, width, x + width/2, s.Phase + 1, s.Phase % phaseColors, t.Phases[s.Phase].Title})
		}
		lanes = append(lanes, l)
	}
	c.Lanes, c.Half = shorten(lanes), c.Total/2
	return &c
}
