package report

import (
	"cmp"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// builder builds the sections of one report.
type builder struct {
	c       casefile.Case
	o       Options
	outcome Outcome
	runs    []Run
	line    Timeline
	doc     *Document
	// rolledBackAt is zero unless another case has rolled back this one.
	rolledBackAt time.Time
	// cleanedUpBy names the case that has deleted what this one kept, if any.
	cleanedUpBy string
}

func (s *Section) addText(m Mark, text string) {
	s.Blocks = append(s.Blocks, Block{Mark: m, Text: text})
}

func (s *Section) addItems(items []string) {
	if len(items) > 0 {
		s.Blocks = append(s.Blocks, Block{Items: distinct(items)})
	}
}

// addList adds items under a heading, if there are any.
func (s *Section) addList(heading string, items []string) {
	if len(items) > 0 {
		s.Blocks = append(s.Blocks, Block{Text: heading, Layout: layoutHeading})
		s.addItems(items)
	}
}

func (s *Section) addChecklist(items []string) {
	if len(items) > 0 {
		s.Blocks = append(s.Blocks, Block{Items: distinct(items), Layout: layoutChecklist})
	}
}

func (s *Section) addTable(t Table) {
	if t = t.withoutEmptyColumns(); len(t.Rows) > 0 {
		s.Blocks = append(s.Blocks, Block{Table: &t})
	}
}

func (t builder) title() string {
	name := cmp.Or(t.doc.Cluster, t.c.Name)
	if t.isIncident() && t.outcome != OutcomeHealthy {
		return t.o.sayf("Incident report: %s", name)
	}
	return t.o.sayf("Operation report: %s", name)
}

// headline describes the outcome, including any data loss, omitted objects or resumed runs.
// addLoss appends the sentence about a loss.
func (t builder) headline(addLoss func(string) string) string {
	o := t.o
	text := o.text(t.outcome.Text())
	switch {
	case t.wasRolledBack():
		return o.sayf("This case was rolled back.")
	case t.outcome == OutcomeIncomplete:
		omitted, _ := t.c.Plan.Omitted()
		text += " " + o.text(omitted)
	case t.outcome == OutcomeRecovered && !t.c.Plan.Unproven().IsZero():
		text = o.text(t.c.Plan.Unproven())
	case t.outcome == OutcomeRecovered && t.c.Plan.Task != "":
		text = o.sayf("Done and verified.")
	case t.outcome == OutcomeRolledBack && t.c.Plan.Task != "":
		text = o.sayf("Rolled back.")
	case t.outcome.partial() && !t.c.Plan.Task.Resumable(),
		t.outcome == OutcomeStopped && !t.c.Plan.Task.Traits().BeforeResume.IsZero():
		text = o.sayf("Stopped before all steps were done.")
	case t.outcome.completed() && !t.c.Plan.Loss.NoneKnown():
		text = addLoss(text)
	}
	if n := len(t.runs); n > 1 {
		text = o.sayf("%s It took %d runs.", text, n)
	}
	return text
}

func (t builder) withLoss(text string) string {
	if t.c.Plan.Loss.Revisions.OK {
		return t.o.sayf("%s Acknowledged writes were lost.", text)
	}
	return t.o.sayf("%s The amount of data lost is unknown.", text)
}

// withLossBelow is like withLoss, and refers to the report's section on the loss.
func (t builder) withLossBelow(text string) string {
	if t.c.Plan.Loss.Revisions.OK {
		return t.o.sayf("%s Acknowledged writes were lost; see below.", text)
	}
	return t.o.sayf("%s The amount of data lost is unknown; see below.", text)
}

// findingsSection describes what the observation found.
func (t builder) findingsSection() Section {
	s := Section{ID: "found", Title: t.o.sayf("What was found")}
	o, d := t.o, t.c.Diagnosis
	if d == nil {
		if t.c.Facts != nil {
			s.addText(MarkNone, o.sayf("Salvor began a read-only inspection of %[2]s at %[1]s.", timestamp(t.c.Facts.At), t.clusterName()))
		}
		return s
	}
	s.addText(MarkNone, o.sayf("Salvor began a read-only inspection of %[2]s at %[1]s.", timestamp(d.At), t.clusterName()))
	s.addText(levelMark(*d), o.joinSentences(
		o.sayf("Result: %s (%s; %s).", d.Level, o.levelWords(d.Level), o.incidentName(*d)), o.text(d.Summary)))
	id, highest := o.sayf("unknown"), o.sayf("unknown")
	if d.ClusterID.OK {
		id = d.ClusterID.Value.String()
	}
	if d.HighestRevision.OK {
		highest = fmt.Sprint(d.HighestRevision.Value)
	}
	s.addText(MarkNone, o.sayf("Cluster ID %s; highest known revision: %s.", id, highest))
	if t.c.Facts != nil {
		s.addTable(o.memberTable(*d, *t.c.Facts))
	}
	t.addFindings(&s)
	if unknown := o.unknowns(*d); len(unknown) > 0 {
		s.addText(MarkOpen, o.sayf("What could not be checked:"))
		s.addItems(unknown)
	}
	return s
}

func (t builder) addFindings(s *Section) {
	o, d := t.o, t.c.Diagnosis
	if len(d.Findings) == 0 {
		s.addText(MarkGood, o.sayf("No problems were found."))
		return
	}
	s.addText(MarkNone, o.sayf("Findings, causes first:"))
	tab := Table{Head: []string{o.sayf("severity"), o.sayf("finding"), o.sayf("evidence")}}
	for _, f := range SortedBySeverity(d.Findings) {
		weight := o.text(f.Severity.Text())
		if len(f.CausedBy) > 0 {
			weight += o.bracketSuffix(o.sayf("caused by %s", joinCodes(f.CausedBy)))
		}
		tab.Rows = append(tab.Rows, Row{severityMark(f.Severity), []string{weight, o.text(f.Text), o.text(i18n.Join(f.ExplainEvidence(), "; "))}})
	}
	s.Blocks = append(s.Blocks, Block{Table: &tab, Layout: layoutFindings})
}

// clusterName returns the cluster's name, or "etcd" if it has none.
func (t builder) clusterName() string { return cmp.Or(t.doc.Cluster, "etcd") }

// runsSection lists every run and attempt, with their errors.
func (t builder) runsSection() Section {
	s := Section{ID: "did", Title: t.o.sayf("All steps")}
	o := t.o
	if len(t.runs) == 0 {
		s.addText(MarkNone, o.say("did.nothing", "Nothing was changed."))
		return s
	}
	for i, r := range t.runs {
		by := o.operator(r.By)
		if i == 0 {
			s.addText(MarkNone, o.sayf("Run %d was started at %s by %s.", 1, timestamp(r.Began), by))
		} else {
			s.addText(MarkNone, o.sayf("Run %d was started at %s by %s, resuming %s after the previous run.",
				i+1, timestamp(r.Began), by, o.formatDuration(r.Began.Sub(t.runs[i-1].Last))))
		}
		s.addTable(t.attemptTable(r))
		t.addRunEnd(&s, r)
	}
	if t.doc.Steps > 0 {
		s.addText(MarkNone, o.sayf("%d of %d {step|steps} {1:2:is|are} done.", t.doc.StepsDone, t.doc.Steps))
	}
	return s
}

func (t builder) addRunEnd(s *Section, r Run) {
	o := t.o
	switch {
	case r.Ended.IsZero():
		s.addText(MarkBad, o.sayf("The journal does not record its end, so the process was killed or its host failed. The last entry is from %s.",
			timestamp(r.Last)))
	case r.Error != "":
		s.addText(MarkBad, o.sayf("It stopped at %s after %s: %s", timestamp(r.Ended), o.formatDuration(r.Ended.Sub(r.Began)), i18n.Recorded(r.Error, r.ErrorText)))
	default:
		s.addText(MarkGood, o.sayf("It ended at %s after %s.", timestamp(r.Ended), o.formatDuration(r.Ended.Sub(r.Began))))
	}
}

func (t builder) attemptTable(r Run) Table {
	o := t.o
	tab := Table{Head: []string{o.sayf("time (UTC)"), o.sayf("took"), o.sayf("host"), o.sayf("step"), o.sayf("result")}}
	for _, a := range r.Attempts {
		at, took := a.Started, ""
		if at.IsZero() {
			at = a.Ended
		} else if !a.Ended.IsZero() {
			took = o.formatDuration(a.Ended.Sub(a.Started))
		}
		text := string(a.Step)
		if t.c.Plan != nil {
			if st, ok := t.c.Plan.Step(a.Step); ok {
				text = o.text(StepText(st.Action))
			}
		}
		result := o.text(a.Result.Text())
		if a.Error != "" {
			result = o.labelled(result, o.text(i18n.Recorded(a.Error, a.ErrorText)))
		}
		tab.Rows = append(tab.Rows, Row{a.Result.mark(), []string{timeOfDay(at), took, a.Host, text, result}})
	}
	return tab
}

func (r Result) mark() Mark {
	switch r {
	case ResultDone, ResultFound:
		return MarkGood
	case ResultFailed:
		return MarkBad
	}
	return MarkWarn
}
