package report

import (
	"cmp"
	"slices"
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
	// SupersededBy names the case that has run after this one, and has taken its place. Outcome stays what it was before.
	SupersededBy string `json:"supersededBy,omitempty"`
	// Incident is absent for a routine operation.
	Incident *Incident `json:"incident,omitempty"`
	// Level and Scenario are empty while there is no diagnosis.
	Level    diagnose.Level    `json:"level"`
	Scenario diagnose.Scenario `json:"scenario,omitempty"`
	// RootCause is the incident's first diagnosis in one sentence.
	RootCause string `json:"rootCause,omitempty"`
	// Plan is the plan's ID, and Source is the candidate that the data came from.
	Plan   string `json:"plan,omitempty"`
	Source string `json:"source,omitempty"`
	// Loss is the data loss that the plan announced, together with that of the incident's other attempts. It is
	// absent if there is neither.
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
	// Affected names the other cases whose reports depend on this one.
	Affected []string `json:"-"`
	// FollowUps are the actions of the section "next", without those for prevention.
	FollowUps []FollowUp `json:"-"`
	// AnnouncedLoss says what the plan would lose. It is empty once the plan has begun, or the incident has lost data.
	AnnouncedLoss string `json:"-"`

	mark    Mark
	verbose bool
}

// Incident is a failure, with all the cases that have dealt with it.
type Incident struct {
	// Cases names them, oldest first.
	Cases []string `json:"cases"`
	// OutageStart is the first evidence of the outage. It is absent if no plan has run during one.
	OutageStart time.Time `json:"outageStart,omitzero"`
	// OutageEnd is when writes worked again. It is absent if no run has seen that.
	OutageEnd time.Time `json:"outageEnd,omitzero"`
	// Outage is its length in seconds, as far as it was seen.
	Outage *float64 `json:"outageSeconds,omitempty"`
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
	// long is true for a detail that Markdown has only if it is verbose.
	long bool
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

// Report builds the report on a case. For an incomplete case, the report says what is missing. The Markdown
// and HTML methods format the document, and its JSON encoding is the JSON report. With the Related cases,
// its main sections tell the whole incident, and only its details are limited to the case.
func Report(c casefile.Case, o Options, related ...casefile.Case) Document {
	own := newBuilder(c, o, related)
	var others incident
	for _, r := range related {
		if t := newBuilder(r, o, related); t.sameCluster(own) {
			others = append(others, t)
		}
	}
	in := incidentOf(own, others)
	own, _ = in.find(c.Name)
	t, superseded := in.successor(own)
	if !superseded {
		t = own
	}
	all := append(others, own)
	own.incident, own.all, t.incident, t.all = in, all, in, all
	d := own.document()
	d.Title, d.Headline, d.Conclusion, d.mark = t.title(), t.headline(t.withLossBelow), t.headline(t.withLoss), t.mark()
	if superseded {
		note := o.sayf("Superseded by case %s, whose result follows.", t.c.Name)
		d.SupersededBy, d.Headline, d.Conclusion = t.c.Name, o.joinSentences(note, d.Headline), o.joinSentences(note, d.Conclusion)
	}
	if t.c.Plan != nil || len(t.earlierLosses()) > 0 {
		d.Loss = new(t.totalLoss())
	}
	d.FollowUps, d.AnnouncedLoss = t.nextSteps(), t.announcedLoss()
	main := []Section{t.summarySection(), t.impactSection(), t.timelineSection(), t.causeSection(), t.lossSection(), t.phasesSection(), t.nextSection(d.FollowUps)}
	for i, s := range append(main, own.findingsSection(), own.decisionSection(), own.editsSection(), own.runsSection(), own.verificationSection(), t.timesSection()) {
		if len(s.Blocks) > 0 {
			s.Detail = i >= len(main)
			d.Sections = append(d.Sections, s)
		}
	}
	return d
}

// document returns the fields that describe the case itself.
func (t builder) document() Document {
	c := t.c
	d := Document{Lang: cmp.Or(t.o.Lang, i18n.English), Case: c.Name, Cluster: t.config().Cluster, Outcome: t.outcome, Runs: t.runs,
		Accepted: acceptances(c.Journal), Times: t.times(), SupersededBy: t.overtakenBy(), Affected: t.affected(), verbose: t.o.Verbose}
	if c.Diagnosis != nil {
		d.Level, d.Scenario = c.Diagnosis.Level, c.Diagnosis.Scenario
	}
	if first := t.incident.first(); first.diagnosis != nil {
		d.RootCause = t.o.text(first.diagnosis.Summary)
	}
	if p := c.Plan; p != nil {
		d.Scenario, d.Plan, d.Source = cmp.Or(d.Scenario, p.Scenario), p.ID, p.Source.ID
		d.StepsDone, d.Steps = t.steps()
	}
	if c.Verdict != nil {
		d.Passed, d.Checks = &c.Verdict.Passed, c.Verdict.Checks
	}
	if t.rollback != nil {
		d.RolledBackBy = t.rollback.Name
	}
	if t.isIncident() && t.incident.first().outcome != OutcomeHealthy {
		d.Incident = t.incident.summary()
	}
	return d
}

func (in incident) summary() *Incident {
	out := &Incident{}
	for _, t := range in {
		out.Cases = append(out.Cases, t.c.Name)
	}
	if d, found := in.downtime(); found {
		out.OutageStart, out.Outage = d.start(), seconds(d.duration())
		if d.ended {
			out.OutageEnd = d.end()
		}
	}
	return out
}

// overtakenBy names the case that has changed the cluster since this unfinished one, in any incident.
func (t builder) overtakenBy() string {
	if t.outcome != OutcomePlanned && !t.outcome.partial() || !t.isIncident() {
		return ""
	}
	recoveries := slices.DeleteFunc(slices.Clone(t.all), func(o builder) bool { return !o.isIncident() || o.wasRolledBack() })
	if later, found := recoveries.successor(t); found {
		return later.c.Name
	}
	return ""
}

// affected names the other cases of the incident or, for a lift, the cases that may have begun the quarantine.
func (t builder) affected() (names []string) {
	isLift := t.c.Plan != nil && t.c.Plan.Task == plan.TaskLift
	for _, o := range t.all {
		lifted := isLift && o.c.Plan != nil && o.c.Plan.Quarantines()
		if o.c.Name != t.c.Name && (t.incident.has(o.c.Name) || lifted) {
			names = append(names, o.c.Name)
		}
	}
	return names
}

// mark returns the headline's mark. A recovery that lost data gets a warning rather than a success.
func (t builder) mark() Mark {
	m := t.outcome.mark()
	lostData := t.hasLostData() || len(t.lostInOtherIncidents()) > 0 || t.outcome.completed() && !t.c.Plan.Loss.NoneKnown()
	if t.wasRolledBack() || t.overtakenBy() != "" || m == MarkGood && lostData {
		return MarkWarn
	}
	return m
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
