package report

import (
	"strings"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// decisionSection describes which source was chosen and why, what was ruled out, what loss was
// announced, and who approved the plan.
func (t builder) decisionSection() Section {
	s := Section{ID: "decided", Title: t.o.sayf("What was decided")}
	if t.c.Plan == nil && t.c.Diagnosis == nil {
		return s
	}
	t.addSource(&s)
	brief := len(s.Blocks)
	if d := t.c.Diagnosis; d != nil && len(d.Candidates) > 0 {
		s.addText(MarkNone, t.o.sayf("All possible data sources:"))
		table, more := t.o.candidateTable(*d)
		s.addTable(table)
		if more > 0 {
			s.addText(MarkNone, t.o.sayf("%d more {is|are} older or unusable: diagnosis.json lists {it|them}.", more))
		}
	}
	if t.c.Plan != nil {
		mark, loss := t.o.planLoss(*t.c.Plan)
		s.addText(mark, t.o.sayf("Announced before any change: %s", loss))
		t.addApprovals(&s)
	}
	if d := t.c.Diagnosis; d != nil {
		t.addAdvice(&s, *d)
	}
	for i := brief; i < len(s.Blocks); i++ {
		s.Blocks[i].long = t.outcome.begun()
	}
	return s
}

// addSource adds the source of the data and the plan, or the reason why there is no plan.
func (t builder) addSource(s *Section) {
	o := t.o
	if t.c.Plan != nil {
		if id := t.c.Plan.Source.ID; id != "" {
			s.addText(MarkNone, o.sayf("The data comes from %s.", codeSpan(t.c.Plan.Source.Name())))
			t.addOverride(s, id)
		}
		s.addText(MarkNone, o.sayf("Plan %s: %d {step|steps} on %s.", codeSpan(t.c.Plan.ID), len(t.c.Plan.Steps), o.joinWithCommas(t.c.Plan.Hosts())))
		if all := distinct(o.renderAll(warnings(*t.c.Plan))); len(all) > 0 {
			s.Blocks = append(s.Blocks, Block{Items: all, long: t.outcome == OutcomeRecovered})
		}
		return
	}
	switch t.outcome {
	case OutcomeRefused:
		s.addText(MarkWarn, o.sayf("Salvor made no plan, because a recovery would not fix the cause."))
	case OutcomeUndecided:
		s.addText(MarkOpen, o.sayf("Salvor made no plan, because the missing information could change the decision."))
	case OutcomeDiagnosed:
		if _, ok := t.c.Diagnosis.Chosen(); !ok {
			s.addText(MarkBad, o.sayf("There is nothing usable to recover from."))
			return
		}
		s.addText(MarkNone, o.sayf("No plan has been made yet."))
	}
}

// addOverride notes when the operator did not follow the recommendation.
func (t builder) addOverride(s *Section, id string) {
	if t.c.Diagnosis == nil {
		return
	}
	if best, ok := selection.Chosen(t.c.Diagnosis.Candidates); ok && best.ID != id {
		s.addText(MarkWarn, t.o.sayf("The operator chose %s instead of the recommended %s.", codeSpan(t.c.Plan.Source.Name()), codeSpan(best.Name())))
	}
}

// addApprovals adds who approved the plan.
func (t builder) addApprovals(s *Section) {
	o := t.o
	accepted := acceptances(t.c.Journal)
	for _, a := range accepted {
		by, note := o.operator(a.By), ""
		if a.Note != "" {
			note = o.say("decided.note", " (%s)", o.text(ApprovalText(a.Note)))
		}
		s.addText(MarkNone, o.sayf("At %s, %s approved the plan%s.", timestamp(a.At), by, note))
	}
	if len(accepted) == 0 && len(t.runs) > 0 {
		s.addText(MarkNone, o.sayf("The journal records no approval."))
	}
}

func (t builder) addAdvice(s *Section, d diagnose.Diagnosis) {
	o := t.o
	if len(d.Allowed) > 0 && t.outcome == OutcomeDiagnosed {
		s.addText(MarkNone, o.sayf("What you can do:"))
		s.addItems(o.advice(d.Allowed))
	}
	if len(d.Forbidden) > 0 {
		s.addText(MarkNone, o.sayf("What not to do, and why:"))
		s.addItems(o.advice(d.Forbidden))
	}
}

// codeSpan puts s in backticks, unless it is empty or contains a backtick itself.
func codeSpan(s string) string {
	if s == "" || strings.Contains(s, "`") {
		return s
	}
	return "`" + s + "`"
}

// verificationSection lists every check of the verdict.
func (t builder) verificationSection() Section {
	s := Section{ID: "proven", Title: t.o.sayf("What was verified")}
	o, v := t.o, t.c.Verdict
	switch {
	case v == nil && t.outcome.begun() && t.c.Plan.Undoes == "":
		s.addText(MarkWarn, o.sayf("Verification has not run. Until it passes, do not rely on the cluster."))
	case v == nil && t.outcome != OutcomeEmpty:
		s.addText(MarkNone, o.sayf("There was nothing to verify."))
	}
	if v == nil {
		return s
	}
	if v.Passed {
		s.addText(MarkGood, o.sayf("Verification PASSED at %s.", timestamp(v.At)))
	} else {
		s.addText(MarkBad, o.sayf("Verification did NOT pass at %s.", timestamp(v.At)))
	}
	tab := Table{Head: []string{o.sayf("check"), o.sayf("result"), o.say("column.found", "found")}}
	for _, c := range distinctChecks(*v) {
		tab.Rows = append(tab.Rows, Row{MarkOf(c.Result), []string{o.text(checkName(c.Name)), o.text(c.ResultText()), o.text(c.Text)}})
	}
	if v.Passed {
		s.addLongTable(tab)
	} else {
		s.addTable(tab)
	}
	return s
}
