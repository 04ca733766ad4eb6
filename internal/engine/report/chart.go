package report

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// chart is the geometry of the timeline in chart.tmpl. Horizontal positions are percentages, so
// text keeps its size at any width. Vertical positions are pixels.
//
// It has two scales, because an outage can last hours and its repair seconds: an axis with the
// milestones, and below it the runs, enlarged to the full width.
type chart struct {
	Title, Caption string
	Height         int
	// Intervals connect the Milestones. Zoom is the part of that axis which the lanes enlarge.
	Milestones, Intervals []shape
	Zoom                  shape
	// Tracks are the backgrounds of each host's runs, and Bars are the work in them.
	Hosts, Tracks, Bars, Ticks, Legend []shape
}

// shape is a positioned element of a chart. Title is its tooltip.
type shape struct {
	X, Width            percent
	Y, Height           int
	Class, Label, Title string
}

// Middle returns the horizontal center.
func (s shape) Middle() percent { return s.X + s.Width/2 }

// Right returns the right edge.
func (s shape) Right() percent { return s.X + s.Width }

type percent float64

func (p percent) String() string { return strconv.FormatFloat(float64(p), 'f', 2, 64) }

const (
	axisHeight, zoomHeight, labelHeight, rowHeight = 46, 30, 20, 20
	// The widths are the least that is legible on a phone.
	minInterval, minLabeledInterval, minBar, minLabeledBar, runGap percent = 7, 20, 0.5, 3, 2

	maxLanes    = 9
	phaseColors = 8
)

// divide shares a width among periods. Each gets a minimum, and the rest is divided by duration.
func divide(width, minimum percent, periods []Period) (widths []percent) {
	n, total := percent(len(periods)), totalDuration(periods)
	if total <= 0 || minimum*n > width {
		return slices.Repeat([]percent{width / n}, len(periods))
	}
	for _, p := range periods {
		widths = append(widths, minimum+(width-minimum*n)*percent(p.Duration())/percent(total))
	}
	return widths
}

// chart lays out at least two milestones, and the runs if there are any.
func (t builder) chart(all []milestone) *chart {
	o := t.o
	c := &chart{Title: o.sayf("Timeline"), Height: axisHeight}
	c.addAxis(o, all, t.line.Period)
	if t.line.Start.IsZero() {
		return c
	}
	c.Caption = o.sayf("Top: the events, with short intervals widened. Bottom: the phases on each host, without pauses between runs.")
	c.Height += zoomHeight
	runs := placeRuns(t.line.Runs)
	for _, h := range o.lanes(t.line.Hosts) {
		c.addLane(o, t.line, h, runs)
	}
	c.addTicks(o, t.line, runs)
	for i, x := range t.line.Phases {
		if x.State != StatePending {
			c.Legend = append(c.Legend, shape{Class: phaseClass(i), Label: strconv.Itoa(i + 1), Title: o.text(x.Title)})
		}
	}
	return c
}

func phaseClass(i int) string { return fmt.Sprint("phase-", i%phaseColors) }

func (c *chart) addAxis(o Options, all []milestone, running Period) {
	var periods []Period
	for i, m := range all[1:] {
		periods = append(periods, Period{all[i].at, m.at})
	}
	x := minInterval / 2
	for i, width := range append(divide(100-minInterval, minInterval, periods), 0) {
		c.Milestones = append(c.Milestones, shape{X: x, Class: string(all[i].mark), Label: milestoneLabel(i), Title: all[i].text})
		if i == len(periods) {
			break
		}
		interval := shape{X: x, Width: width, Class: "waiting"}
		if width >= minLabeledInterval {
			interval.Label = o.formatDuration(periods[i].Duration())
		}
		if !periods[i].Start.Before(running.Start) && !periods[i].End.After(running.End) {
			interval.Class = "working"
			c.Zoom = shape{X: x - c.Zoom.Width, Width: c.Zoom.Width + width}
		}
		c.Intervals, x = append(c.Intervals, interval), x+width
	}
}

// placeRuns puts the runs side by side.
func placeRuns(runs []Period) (placed []shape) {
	x, gap := percent(0), min(runGap, 20/percent(len(runs)))
	for _, width := range divide(100-gap*percent(len(runs)-1), runGap, runs) {
		placed, x = append(placed, shape{X: x, Width: width}), x+width+gap
	}
	return placed
}

// lanes returns the hosts, with those that do not fit merged into one lane.
func (o Options) lanes(hosts []HostSpans) []HostSpans {
	if len(hosts) <= maxLanes {
		return hosts
	}
	shown, rest := hosts[:maxLanes-1], hosts[maxLanes-1:]
	var spans []Span
	for _, h := range rest {
		spans = append(spans, h.Spans...)
	}
	merged := HostSpans{Host: o.sayf("%d other {host|hosts}", len(rest))}
	for _, same := range groupBy(spans, func(s Span) Span { return Span{Phase: s.Phase, Run: s.Run, State: s.State} }) {
		for _, s := range same {
			same[0].include(s.Period)
		}
		merged.Spans = append(merged.Spans, same[0])
	}
	return append(slices.Clone(shown), merged)
}

// addLane adds a host. Spans that overlap get separate rows.
func (c *chart) addLane(o Options, line Timeline, h HostSpans, runs []shape) {
	c.Height += labelHeight
	c.Hosts = append(c.Hosts, shape{Y: c.Height, Label: h.Host})
	rowEnds := []time.Time{{}}
	for _, s := range h.Spans {
		row := slices.IndexFunc(rowEnds, func(end time.Time) bool { return !end.After(s.Start) })
		if row < 0 {
			row, rowEnds = len(rowEnds), append(rowEnds, s.End)
		}
		rowEnds[row] = s.End
		period, track := line.Runs[s.Run], runs[s.Run]
		scale := (track.Width - minBar) / percent(max(period.Duration(), 1))
		bar := shape{X: track.X + scale*percent(s.Start.Sub(period.Start)), Width: max(minBar, scale*percent(s.Duration())),
			Y: c.Height + row*rowHeight, Height: rowHeight, Class: phaseClass(s.Phase), Label: strconv.Itoa(s.Phase + 1),
			Title: o.labelled(o.text(line.Phases[s.Phase].Title), o.text(Result(s.State).Text())) + o.bracketSuffix(o.formatDuration(s.Duration()))}
		if mark := Result(s.State).mark(); mark != MarkGood {
			bar.Class, bar.Label = string(mark), bar.Label+" "+mark.sign()
		}
		if bar.Width < minLabeledBar {
			bar.Label = ""
		}
		c.Bars = append(c.Bars, bar)
	}
	for _, track := range runs {
		track.Y, track.Height = c.Height, len(rowEnds)*rowHeight
		c.Tracks = append(c.Tracks, track)
	}
	c.Height += len(rowEnds) * rowHeight
}

// addTicks labels the time axis of a single run, or else the duration of each run. A tick's class is its text anchor.
func (c *chart) addTicks(o Options, line Timeline, runs []shape) {
	if len(runs) == 1 {
		c.Ticks = []shape{{Class: "start", Label: timeOfDay(line.Start)},
			{X: 50, Class: "middle", Label: "+" + o.formatDuration(line.Duration()/2)},
			{X: 100, Class: "end", Label: "+" + o.formatDuration(line.Duration())}}
	}
	for i, track := range runs {
		if len(runs) > 1 && track.Width >= minLabeledInterval {
			c.Ticks = append(c.Ticks, shape{X: track.Middle(), Class: "middle", Label: o.sayf("Run %d: %s", i+1, o.formatDuration(line.Runs[i].Duration()))})
		}
	}
	c.Height += labelHeight
}
