package pages

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// maxCaseItems limits each list on a page. The report is complete.
const maxCaseItems = 30

// caseDetails describes a plan and its progress. It uses only the texts of package report, and never the
// parameters or results of actions, which can hold the contents of objects.
type caseDetails struct {
	caseSummary
	Report   report.Document
	Timeline report.Timeline
}

func detailsOf(r *page.Request, s cases.Status) caseDetails {
	var related []casefile.Case
	if s.Dir != "" {
		related = report.Related(s.Dir)
	}
	d := caseDetails{Report: report.Report(s.Case, report.Options{Lang: r.Lang}, related...)}
	s.Superseded = s.Superseded || d.Report.SupersededBy != "" && !s.Running // Merge has seen only this case
	d.caseSummary = caseSummary{s}
	var now time.Time
	if s.Running {
		now = r.Now
	}
	if s.Plan != nil {
		d.Timeline = report.TimelineOf(*s.Plan, s.Journal, now)
	}
	return d
}

// shortList holds the first items of a list, and counts the others.
type shortList[T any] struct {
	Items []T
	More  int
}

func shorten[T any](all []T) shortList[T] {
	n := min(len(all), maxCaseItems)
	return shortList[T]{all[:n], len(all) - n}
}

func (d caseDetails) blocks(sectionID string) []report.Block {
	for _, s := range d.Report.Sections {
		if s.ID == sectionID {
			return s.Blocks
		}
	}
	return nil
}

// note is a statement with a state, and optionally a name or further lines.
type note struct {
	State      page.State
	Name, Text string
	Lines      shortList[string]
}

func markState(m report.Mark) page.State {
	return map[report.Mark]page.State{report.MarkGood: page.OK, report.MarkWarn: page.Warning, report.MarkBad: page.Problem, report.MarkOpen: page.Unknown}[m]
}

// Loss returns what the plan loses, or nil if "nothing" would mislead.
func (d caseDetails) Loss() *note {
	blocks, p := d.blocks("lost"), d.Plan
	losesOtherData := p.MayLoseIndirectly() || p.Undoes != ""
	if len(blocks) == 0 || losesOtherData && d.Report.Loss.None() && !p.OverwritesFiles() {
		return nil
	}
	var lines []string
	for _, b := range blocks[1:] {
		if lines = append(lines, b.Items...); b.Text != "" {
			lines = append(lines, b.Text)
		}
	}
	// Before a run, the report begins with "no data loss" so far, which an approver could misread.
	text := cmp.Or(d.Report.AnnouncedLoss, blocks[0].Text)
	return &note{State: markState(blocks[0].Mark), Text: text, Lines: shorten(lines)}
}

// Pods returns the running pods that the plan terminates, or nil.
func (d caseDetails) Pods() *note {
	var names []string
	for _, pod := range d.Plan.Loss.UnknownPods {
		names = append(names, pod.Namespace+"/"+pod.Name)
	}
	if len(names) == 0 {
		return nil
	}
	return &note{State: page.Problem, Text: i18n.Textf("%d running {pod|pods} that {is|are} not in this data will be TERMINATED:", len(names)).In(d.Report.Lang), Lines: shorten(names)}
}

// Warnings returns the plan's warnings, except one that Loss includes.
func (d caseDetails) Warnings() shortList[i18n.Text] {
	loss := d.Loss()
	return shorten(slices.DeleteFunc(append([]i18n.Text{report.DroppedRewind(*d.Plan)}, d.Plan.Warnings...), func(w i18n.Text) bool {
		return w.IsZero() || loss != nil && strings.Contains(loss.Text, w.In(d.Report.Lang))
	}))
}

// Checks returns the checks of the verdict. Those that did not pass come first.
func (d caseDetails) Checks() shortList[note] {
	var open, passed []note
	for _, b := range d.blocks("proven") {
		if b.Table == nil {
			continue
		}
		for _, row := range b.Table.Rows {
			n := note{State: markState(row.Mark), Name: row.Cells[0], Text: row.Cells[len(row.Cells)-1]}
			if n.State == page.OK {
				passed = append(passed, n)
			} else if row.Mark != report.MarkNone { // which means that there was nothing to check
				open = append(open, n)
			}
		}
	}
	return shorten(append(open, passed...))
}

// Failures returns the steps whose newest attempt failed or was skipped.
func (d caseDetails) Failures() shortList[report.StepProgress] {
	var failed []report.StepProgress
	for _, phase := range d.Timeline.Phases {
		for _, step := range phase.Steps {
			if !step.Error.IsZero() {
				failed = append(failed, step)
			}
		}
	}
	return shorten(failed)
}

// PlanText returns the plan as the terminal shows it.
func (d caseDetails) PlanText() (string, error) {
	var b strings.Builder
	err := report.Plan(&b, *d.Plan, report.Options{Lang: d.Report.Lang})
	return b.String(), err
}
