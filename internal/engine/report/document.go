package report

import (
	"cmp"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Document is the report on a case. Its fields are for scripts, and Sections has the full text for
// readers, in one language.
type Document struct {
	// Lang is the language of the text.
	Lang i18n.Language `json:"lang"`
	// Case and Cluster name the case and the control plane.
	Case    string `json:"case"`
	Cluster string `json:"cluster,omitempty"`
	// Outcome is a stable value. Title and Headline describe it in words.
	Outcome  Outcome `json:"outcome"`
	Title    string  `json:"title"`
	Headline string  `json:"headline"`
	// Conclusion is the headline for use without the sections, so it does not refer to them.
	Conclusion string `json:"-"`
	// RolledBackBy names the case that later rolled back this one. Outcome stays what it was before.
	RolledBackBy string `json:"rolledBackBy,omitempty"`
	// Level and Scenario are empty while there is no diagnosis.
	Level    diagnose.Level    `json:"level"`
	Scenario diagnose.Scenario `json:"scenario,omitempty"`
	// RootCause is the diagnosis in one sentence.
	RootCause string `json:"rootCause,omitempty"`
	// Plan is the plan's ID, and Source is the candidate that the data came from.
	Plan   string `json:"plan,omitempty"`
	Source string `json:"source,omitempty"`
	// Loss is the data loss that the plan announced. It is absent if there is no plan.
	Loss *selection.Loss `json:"loss,omitempty"`
	// Accepted lists the operator's approvals.
	Accepted []Acceptance `json:"accepted,omitempty"`
	// StepsDone is the number of completed steps, out of Steps.
	StepsDone int `json:"stepsDone"`
	Steps     int `json:"steps"`
	// Runs lists the first run and each resumed run.
	Runs []Run `json:"runs,omitempty"`
	// Passed is absent while there is no verdict.
	Passed   *bool            `json:"passed,omitempty"`
	Checks   []casefile.Check `json:"checks,omitempty"`
	Times    Times            `json:"times"`
	Sections []Section        `json:"sections"`
}

// Acceptance is one approval by an operator.
type Acceptance struct {
	At time.Time `json:"at"`
	By string    `json:"by,omitempty"`
	// Note is what was approved.
	Note string `json:"note,omitempty"`
}

// Section is one section of a report.
type Section struct {
	// ID is stable: "short", "impact", "timeline", "cause", "lost", "phases", "next", "found",
	// "decided", "edited", "did", "proven", "times".
	ID     string  `json:"id"`
	Title  string  `json:"title"`
	Blocks []Block `json:"blocks"`
	// Detail is true for a section that belongs to the details at the end.
	Detail bool `json:"-"`
	// Chart precedes the blocks in HTML.
	Chart *chart `json:"-"`
}

// Block is a paragraph, a list or a table; exactly one of Text, Items and
// Table is set. Text in backticks is a literal command or name.
type Block struct {
	Mark   Mark     `json:"mark,omitempty"`
	Text   string   `json:"text,omitempty"`
	Items  []string `json:"items,omitempty"`
	Table  *Table   `json:"table,omitempty"`
	Layout layout   `json:"-"`
}

// layout selects a special presentation of a block. page.tmpl and page.css use the values.
type layout string

const (
	layoutHeading    layout = "heading"    // a text that names the next block
	layoutStatement  layout = "statement"  // a text that is the point of its section
	layoutChecklist  layout = "checklist"  // items to tick off
	layoutFindings   layout = "findings"   // rows of severity, text and evidence
	layoutFigures    layout = "figures"    // rows of name, value and remark
	layoutMilestones layout = "milestones" // rows of label, time, event and interval
)

// Report builds the report on a case. For an incomplete case, the report says what is missing. Only
// Options.Lang is used. The Markdown and HTML methods format the document, and its JSON encoding is
// the JSON report. With the case's FollowUps, it also says whether the case was rolled back.
func Report(c casefile.Case, o Options, followUps ...casefile.Case) Document {
	if c.Diagnosis != nil && c.Plan != nil {
		c.Diagnosis = new(c.Diagnosis.WithPlan())
	}
	t := builder{c: c, o: o, outcome: OutcomeOf(c), runs: groupRuns(c.Journal)}
	d := Document{Lang: cmp.Or(o.Lang, i18n.English), Case: c.Name, Outcome: t.outcome, Runs: t.runs, Accepted: acceptances(c.Journal), Times: timesOf(c)}
	if c.Facts != nil {
		d.Cluster = c.Facts.Config.Cluster
	}
	if c.Diagnosis != nil {
		d.Level, d.Scenario, d.RootCause = c.Diagnosis.Level, c.Diagnosis.Scenario, o.text(c.Diagnosis.Summary)
	}
	if c.Plan != nil {
		d.addPlan(*c.Plan, c.Journal)
		t.line = TimelineOf(*c.Plan, c.Journal, time.Time{})
	}
	if c.Verdict != nil {
		d.Passed, d.Checks = &c.Verdict.Passed, c.Verdict.Checks
	}
	d.RolledBackBy, t.rolledBackAt = finishedFollowUp(c, followUps, false)
	t.cleanedUpBy, _ = finishedFollowUp(c, followUps, true)
	t.doc = &d
	d.Title, d.Headline, d.Conclusion = t.title(), t.headline(t.withLossBelow), t.headline(t.withLoss)
	main := []Section{t.summarySection(), t.impactSection(), t.timelineSection(), t.causeSection(), t.lossSection(), t.phasesSection(), t.nextSection()}
	for i, s := range append(main, t.findingsSection(), t.decisionSection(), t.editsSection(), t.runsSection(), t.verificationSection(), t.timesSection()) {
		if len(s.Blocks) > 0 {
			s.Detail = i >= len(main)
			d.Sections = append(d.Sections, s)
		}
	}
	return d
}

// mark returns the headline's mark. A recovery that lost data gets a warning rather than a success.
func (d Document) mark() Mark {
	if d.RolledBackBy != "" {
		return MarkWarn
	}
	m := d.Outcome.mark()
	if m == MarkGood && d.Outcome.completed() && d.Loss != nil && !d.Loss.NoneKnown() {
		return MarkWarn
	}
	return m
}

func (d *Document) addPlan(p plan.Plan, journal []casefile.Entry) {
	d.Cluster, d.Scenario = cmp.Or(d.Cluster, p.Config.Cluster), cmp.Or(d.Scenario, p.Scenario)
	d.Plan, d.Source, d.Loss = p.ID, p.Source.ID, &p.Loss
	d.Steps, d.StepsDone = len(p.Steps), len(doneSteps(p, journal))
}

func acceptances(journal []casefile.Entry) []Acceptance {
	var out []Acceptance
	for _, e := range journal {
		if e.Event == casefile.EventAccepted {
			out = append(out, Acceptance{e.At, e.By, e.Note})
		}
	}
	return out
}
