package report

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// summarySection says in one paragraph what happened, followed by the key figures.
func (t builder) summarySection() Section {
	o, s := t.o, Section{ID: "short", Title: t.o.sayf("Summary")}
	var sentences []string
	if d := t.c.Diagnosis; t.isIncident() {
		sentences = append(sentences, o.sayf("At %s, Salvor diagnosed %s: %s.", timestamp(d.At), t.clusterName(), o.incidentName(*d)))
	}
	if cause, ok := t.rootCause(); ok {
		sentences = append(sentences, o.sayf("Root cause: %s.", o.findingTitle(t.findingsWith(cause.Code))))
	}
	if p := t.c.Plan; p != nil {
		sentences = append(sentences, o.sayf("Plan: %s.", t.purpose()))
		if p.Undoes != "" {
			sentences = append(sentences, o.sayf("It applies to case %s.", codeSpan(p.Undoes)))
		}
		sentences = append(sentences, t.rollbackNotes()...)
	}
	if len(sentences) == 0 {
		sentences = []string{t.doc.Headline}
	}
	s.addText(MarkNone, o.joinSentences(sentences...))
	if t.outcome.begun() {
		s.Blocks = append(s.Blocks, Block{Table: t.keyFigures(), Layout: layoutFigures})
	}
	return s
}

// purpose is like goal, but names the repair where goal names the problem.
func (t builder) purpose() string {
	switch p := t.c.Plan; {
	case t.isIncident() && !p.HasStep(action.KindBuildMember):
		return t.o.sayf("repair the cluster without restoring a backup")
	case !p.Task.Traits().Purpose.IsZero() && p.Undoes == "":
		return t.o.text(p.Task.Traits().Purpose)
	}
	return t.o.goal(*t.c.Plan)
}

// keyFigures returns a row with a name, a value and a remark for each figure.
func (t builder) keyFigures() *Table {
	o, tab := t.o, &Table{Head: []string{"", "", ""}}
	if p, ok := t.knownOutage(); ok {
		remark := o.sayf("start unknown")
		if early := t.earlyEvidence(); t.stopsServingCluster() {
			remark = o.sayf("during the restore")
		} else if len(early) > 0 {
			remark = o.sayf("%s from the first evidence", o.formatDuration(p.End.Sub(early[0].at)))
		}
		tab.add(o.sayf("Outage"), "≥ "+o.formatDuration(p.Duration()), remark)
	}
	tab.add(o.sayf("Run time"), o.formatDuration(totalDuration(t.line.Runs)), o.sayf("steps done: %d of %d", t.doc.StepsDone, t.doc.Steps))
	if t.outcome.completed() && t.c.Plan.Task == "" {
		tab.Rows = append(tab.Rows, t.lossFigure())
	}
	if v := t.c.Verdict; v != nil {
		count, checks := map[casefile.Outcome]int{}, distinctChecks(*v)
		for _, c := range checks {
			count[c.Result]++
		}
		mark := MarkBad
		if v.Passed {
			mark = MarkGood
		}
		passed := fmt.Sprintf("%d / %d", count[casefile.Passed], len(checks)-count[casefile.NotApplicable])
		tab.Rows = append(tab.Rows, Row{mark, []string{o.sayf("Checks passed"), passed, timeOfDay(v.At)}})
	}
	return tab
}

func (t builder) lossFigure() Row {
	o, l := t.o, t.c.Plan.Loss
	mark, value, remark := lossMark(l), "", ""
	switch {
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
