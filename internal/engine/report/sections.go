package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// builder describes one case, and builds the sections of a report.
type builder struct {
	c       casefile.Case
	o       Options
	outcome Outcome
	runs    []Run
	line    Timeline
	// diagnosis is what the case responds to. Unlike c.Diagnosis, it can be an earlier case's.
	diagnosis *diagnose.Diagnosis
	// rollback is nil unless another case has rolled back this one.
	rollback *casefile.Case
	// cleanedUpBy names the case that has deleted what this one kept, if any.
	cleanedUpBy string
	// incident is the one that this case belongs to, and all has every known case of the cluster. They
	// are set only in a builder that builds sections.
	incident, all incident
}

func newBuilder(c casefile.Case, o Options, related []casefile.Case) builder {
	if c.Diagnosis != nil && c.Plan != nil {
		c.Diagnosis = new(c.Diagnosis.WithPlan())
	}
	t := builder{c: c, o: o, outcome: OutcomeOf(c), runs: groupRuns(c.Journal), rollback: finishedFollowUp(c, related, false)}
	t.diagnosis = c.Diagnosis
	if c.Plan != nil {
		t.line = TimelineOf(*c.Plan, c.Journal, time.Time{})
	}
	if cleanup := finishedFollowUp(c, related, true); cleanup != nil {
		t.cleanedUpBy = cleanup.Name
	}
	return t
}

// steps returns how many of the plan's steps are done, and how many it has.
func (t builder) steps() (done, all int) {
	if t.c.Plan == nil {
		return 0, 0
	}
	return len(doneSteps(*t.c.Plan, t.c.Journal)), len(t.c.Plan.Steps)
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

// addLongTable adds a table that brief Markdown leaves out.
func (s *Section) addLongTable(t Table) {
	if t = t.withoutEmptyColumns(); len(t.Rows) > 0 {
		s.Blocks = append(s.Blocks, Block{Table: &t, long: true})
	}
}

func (t builder) title() string {
	name := cmp.Or(t.config().Cluster, t.c.Name)
	if t.isIncident() && t.incident.first().outcome != OutcomeHealthy {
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
	case t.overtakenBy() != "":
		text = o.sayf("Not finished, and superseded by case %s.", t.overtakenBy())
	case t.outcome == OutcomePlanned && len(t.incident.attempts()) > 0:
		text = o.sayf("An earlier attempt has not ended the incident, and this plan has not started.")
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
	}
	if t.hasLostData() {
		text = addLoss(text)
	}
	for _, a := range t.lostInOtherIncidents() {
		text = o.sayf("%s The unfinished case %s lost data in an earlier incident.", text, a.Case)
	}
	if n := len(t.runs); n > 1 {
		text = o.sayf("%s It took %d runs.", text, n)
	}
	return text
}

// hasLostData reports whether the incident has lost data so far, or an unknown amount.
func (t builder) hasLostData() bool {
	// A task that has passed makes no claim about its loss.
	recovered := t.outcome.completed() && (t.c.Plan.Task == "" || t.outcome == OutcomeUnverified || t.outcome == OutcomeNotProven)
	lostEarlier := slices.ContainsFunc(t.earlierLosses(), func(l caseLoss) bool { return !l.loss.NoneKnown() })
	return (recovered || lostEarlier) && !t.totalLoss().NoneKnown()
}

func (t builder) withLoss(text string) string {
	if t.totalLoss().Revisions.OK {
		return t.o.sayf("%s Acknowledged writes were lost.", text)
	}
	return t.o.sayf("%s The amount of data lost is unknown.", text)
}

// withLossBelow is like withLoss, and refers to the report's section on the loss.
func (t builder) withLossBelow(text string) string {
	switch loss := t.totalLoss(); {
	case loss.Revisions.OK:
		return t.o.sayf("%s Acknowledged writes were lost; see below.", text)
	case t.reachesLogEnd():
		return t.o.sayf("%s The data reaches the end of the shipped log, at %s. Any later writes are lost.", text, timestamp(loss.Since))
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
	s.Blocks = append(s.Blocks, Block{Text: o.sayf("Findings, causes first:"), long: t.outcome.begun()})
	tab := Table{Head: []string{o.sayf("severity"), o.sayf("finding"), o.sayf("evidence")}}
	for _, f := range SortedBySeverity(d.Findings) {
		weight := o.text(f.Severity.Text())
		if len(f.CausedBy) > 0 {
			weight += o.bracketSuffix(o.sayf("caused by %s", joinCodes(f.CausedBy)))
		}
		tab.Rows = append(tab.Rows, Row{severityMark(f.Severity), []string{weight, o.text(f.Text), o.text(i18n.Join(f.ExplainEvidence(), "; "))}})
	}
	s.Blocks = append(s.Blocks, Block{Table: &tab, Layout: layoutFindings, long: t.outcome.begun()})
}

// clusterName returns the cluster's name, or "etcd" if it has none.
func (t builder) clusterName() string { return cmp.Or(t.config().Cluster, "etcd") }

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
		s.addLongTable(t.attemptTable(r))
		t.addRunEnd(&s, r)
	}
	if done, all := t.steps(); all > 0 {
		s.addText(MarkNone, o.sayf("%d of %d {step|steps} {1:2:is|are} done.", done, all))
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
