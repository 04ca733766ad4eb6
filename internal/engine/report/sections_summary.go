package report

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// summarySection says in one paragraph what happened, followed by the key figures.
func (t builder) summarySection() Section {
	o, s, first := t.o, Section{ID: "short", Title: t.o.sayf("Summary")}, t.incident.first()
	var sentences []string
	if d, found := t.incident.downtime(); found {
		sentences = append(sentences, t.downtimeSentence(d))
	}
	if first.isIncident() {
		sentences = append(sentences, o.sayf("At %s, Salvor diagnosed %s: %s.", timestamp(first.began()), t.clusterName(), o.incidentName(*first.diagnosis)))
	}
	if cause, ok := first.rootCause(); ok {
		sentences = append(sentences, o.sayf("Root cause: %s.", o.findingTitle(first.findingsWith(cause.Code))))
	}
	sentences = append(sentences, t.planSentences()...)
	if t.measuresLoss() {
		sentences = append(sentences, t.lossSentence())
	}
	if len(sentences) == 0 {
		sentences = []string{t.headline(t.withLossBelow)}
	}
	s.addText(MarkNone, o.joinSentences(sentences...))
	if len(t.incident.attempts()) > 0 {
		s.Blocks = append(s.Blocks, Block{Table: t.keyFigures(), Layout: layoutFigures})
	}
	return s
}

func (t builder) downtimeSentence(d downtime) string {
	if d.onset.at.IsZero() {
		return t.o.sayf("Cluster %s accepted no changes for at least %s, from %s.", t.clusterName(), t.o.formatDuration(d.duration()), timestamp(d.start()))
	}
	return t.o.sayf("Cluster %s accepted no changes for about %s, from %s.", t.clusterName(), t.o.formatDuration(d.duration()), timestamp(d.start()))
}

// planSentences names the plan of each attempt.
func (t builder) planSentences() (sentences []string) {
	o := t.o
	earlier := slices.DeleteFunc(t.incident.attempts(), func(a builder) bool { return a.c.Name == t.c.Name })
	for i, a := range earlier {
		sentences = append(sentences, o.sayf("Attempt %d (%s): %s.", i+1, a.shortOutcome(), a.purpose(earlier[:i])))
	}
	p := t.c.Plan
	switch {
	case p == nil:
		return sentences
	case len(earlier) > 0:
		sentences = append(sentences, o.sayf("Attempt %d (%s): %s.", len(earlier)+1, t.shortOutcome(), t.purpose(earlier)))
	default:
		sentences = append(sentences, o.sayf("Plan: %s.", t.purpose(nil)))
	}
	if p.Undoes != "" {
		sentences = append(sentences, o.sayf("It applies to case %s.", codeSpan(p.Undoes)))
	}
	return append(sentences, t.rollbackNotes()...)
}

// purpose is like goal, but names the repair where goal names the problem, and describes the source in words.
func (t builder) purpose(earlier []builder) string {
	hasNewData := slices.ContainsFunc(earlier, func(a builder) bool { return a.placedData() && !a.wasRolledBack() })
	switch p := t.c.Plan; {
	case !t.isIncident() && !p.Task.Traits().Purpose.IsZero() && p.Undoes == "":
		return t.o.text(p.Task.Traits().Purpose)
	case !t.isIncident() || canEndOutage(p.Task) || p.Downgrade != nil && t.rebuilds():
		return t.o.goal(*p)
	case t.rebuilds():
		return t.o.sayf("rebuild etcd from %s", t.o.sourceInWords(p.Source))
	case hasNewData:
		return t.o.sayf("bring the cluster up on the restored data")
	}
	return t.o.sayf("repair the cluster without restoring a backup")
}

// sourceInWords describes a source for a reader who does not know Salvor's names. The details have the name.
func (o Options) sourceInWords(c selection.Candidate) string {
	switch source := cluster.ParseSource(c.Name()); {
	case isLogEnd(c):
		return o.sayf("the newest backup and the log of the changes after it")
	case source.Kind == cluster.SourceVault && !c.At.IsZero():
		return o.sayf("the backed-up state of %s", timestamp(c.At))
	case source.Kind == cluster.SourceSnapshot || source.Kind == cluster.SourceFile:
		return o.sayf("the snapshot %s", path.Base(source.Name))
	case source.Kind == cluster.SourceCopy:
		return o.sayf("a copy of the data on %s", source.Host)
	case source.Kind == cluster.SourceSurvivor || source.Kind == cluster.SourceRemains:
		return o.sayf("the data that was left on %s", source.Name)
	}
	return c.Name()
}

// measuresLoss reports whether the summary can say what was lost.
func (t builder) measuresLoss() bool {
	return t.outcome.completed() && (t.c.Plan.Task == "" || t.keepsIntactData()) || len(t.earlierLosses()) > 0
}

// lossSentence says what was lost, without the evidence.
func (t builder) lossSentence() string {
	switch o, l := t.o, t.totalLoss(); {
	case t.lossFigure().Mark == MarkGood:
		return o.sayf("No data was lost in this incident.")
	case l.NoneKnown():
		return o.sayf("No data loss was detected, but it cannot be ruled out.")
	case l.Since.IsZero() || l.Forked:
		return o.sayf("It is not known from when changes were lost.")
	case l.SinceIsFileTime:
		return o.sayf("Any changes made after that data was saved are lost. Its file is dated %s.", timestamp(l.Since))
	default:
		return o.sayf("Any changes made after about %s are lost.", timestamp(l.Since))
	}
}

// keyFigures returns a row with a name, a value and a remark for each figure.
func (t builder) keyFigures() *Table {
	o, tab := t.o, &Table{Head: []string{"", "", ""}}
	if d, found := t.incident.downtime(); found {
		tab.Rows = append(tab.Rows, t.outageFigure(d))
	}
	var runTime time.Duration
	attempts := t.incident.attempts()
	for _, a := range attempts {
		runTime += totalDuration(a.line.Runs)
	}
	done, all := attempts[0].steps()
	remark := o.sayf("steps done: %d of %d", done, all)
	if len(attempts) > 1 {
		remark = o.sayf("%d {attempt|attempts}", len(attempts))
	}
	tab.add(o.sayf("Run time"), o.formatDuration(runTime), remark)
	if t.measuresLoss() {
		tab.Rows = append(tab.Rows, t.lossFigure())
	}
	if v := t.c.Verdict; v != nil {
		checks := slices.DeleteFunc(distinctChecks(*v), func(c casefile.Check) bool { return c.Result == casefile.NotApplicable })
		count := map[verdict.Outcome]int{}
		for _, c := range checks {
			count[c.Result.Outcome()]++
		}
		mark := MarkBad
		if v.Passed {
			mark = MarkGood
		}
		passed := fmt.Sprintf("%d / %d", count[verdict.Passed], len(checks))
		tab.Rows = append(tab.Rows, Row{mark, []string{o.sayf("Checks passed"), passed, timeOfDay(v.At)}})
	}
	return tab
}

func (t builder) outageFigure(d downtime) Row {
	o := t.o
	value, remark := "≥ "+o.formatDuration(d.duration()), o.sayf("start unknown")
	if !d.onset.at.IsZero() {
		value, remark = "≈ "+o.formatDuration(d.duration()), o.sayf("from the first evidence")
	}
	switch {
	case !d.ended:
		remark = o.sayf("end unknown")
	case t.incident.first().stopsServingCluster():
		remark = o.sayf("during the restore")
	}
	return Row{Cells: []string{o.sayf("Outage"), value, remark}}
}

func (t builder) lossFigure() Row {
	o, l := t.o, t.totalLoss()
	mark, value, remark := lossMark(l), "", ""
	switch {
	case !l.Revisions.OK && t.reachesLogEnd():
		mark, value, remark = MarkWarn, o.sayf("after %s", timeOfDay(l.Since)), o.sayf("any writes after the end of the shipped log")
	case !l.Revisions.OK:
		value = o.sayf("unknown")
	case !l.NoneKnown():
		value = o.sayf("%d {revision|revisions}", l.Revisions.Value)
		if !l.Proven {
			remark = o.sayf("or more")
		}
	case l.SeparateSQLite:
		mark, value, remark = MarkWarn, o.sayf("unknown"), o.sayf("writes to a separate cluster")
	case l.SeparateWrites > 0:
		mark, value, remark = MarkWarn, fmt.Sprint("≤ ", l.SeparateWrites), o.sayf("writes to a separate cluster")
	case l.Proven && t.outcome == OutcomeRecovered:
		value = o.sayf("none")
	default:
		mark, value, remark = MarkWarn, o.sayf("none found"), o.sayf("loss cannot be ruled out")
	}
	return Row{mark, []string{o.sayf("Data lost"), value, remark}}
}
