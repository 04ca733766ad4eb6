package report

import (
	"cmp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// decisionSection describes which source was chosen and why, what was ruled out, what loss was
// announced, and who approved the plan.
func (t builder) decisionSection() Section {
	s := Section{ID: "decided"}
	if t.c.Plan == nil && t.c.Diagnosis == nil {
		return s
	}
	t.source(&s)
	if d := t.c.Diagnosis; d != nil && len(d.Candidates) > 0 {
		s.text(MarkNone, t.o.say("decided.candidates"))
		table, more := t.o.candidates(*d)
		s.table(table)
		if more > 0 {
			s.text(MarkNone, t.o.say("decided.more", more))
		}
	}
	t.approvals(&s)
	if d := t.c.Diagnosis; d != nil {
		t.advice(&s, *d)
	}
	return s
}

// addSource adds the source of the data and the plan, or the reason why there is no plan.
func (t builder) source(s *Section) {
	o := t.o
	if t.c.Plan != nil {
		if id := t.c.Plan.Source.ID; id != "" {
			s.text(MarkNone, o.say("decided.source", code(id)))
			t.otherSource(s, id)
		}
		s.text(MarkNone, o.say("decided.plan", code(t.c.Plan.ID), len(t.c.Plan.Steps), o.list(t.c.Plan.Hosts())))
		s.items(o.renderAll(warnings(*t.c.Plan)))
		return
	}
	switch t.outcome {
	case OutcomeRefused:
		s.text(MarkWarn, o.say("decided.refused"))
	case OutcomeUndecided:
		s.text(MarkOpen, o.say("decided.undecided"))
	case OutcomeDiagnosed:
		if _, ok := t.c.Diagnosis.Chosen(); !ok {
			s.text(MarkBad, o.say("decided.none"))
			return
		}
		s.text(MarkNone, o.say("decided.no-plan"))
	}
}

// addOverride notes when the operator did not follow the recommendation.
func (t builder) otherSource(s *Section, id string) {
	if t.c.Diagnosis == nil {
		return
	}
	if best, ok := t.c.Diagnosis.Chosen(); ok && best.ID != id {
		s.text(MarkWarn, t.o.say("decided.other", code(id), code(best.ID)))
	}
}

// addApprovals adds the announced loss and who approved it.
func (t builder) approvals(s *Section) {
	if t.c.Plan == nil {
		return
	}
	o := t.o
	s.text(lossMark(t.c.Plan.Loss), o.say("decided.announced", o.lossText(t.c.Plan.Loss)))
	for _, a := range t.doc.Accepted {
		by, note := cmp.Or(a.By, o.say("decided.anonymous")), ""
		if a.Note != "" {
			note = o.say("decided.note", a.Note)
		}
		s.text(MarkNone, o.say("decided.accepted", timestamp(a.At), by, note))
	}
	if len(t.doc.Accepted) == 0 && len(t.runs) > 0 {
		s.text(MarkNone, o.say("decided.unaccepted"))
	}
}

func (t builder) advice(s *Section, d diagnose.Diagnosis) {
	o := t.o
	if len(d.Allowed) > 0 && t.outcome == OutcomeDiagnosed {
		s.text(MarkNone, o.say("decided.allowed"))
		s.items(o.advice(d.Allowed))
	}
	if len(d.Forbidden) > 0 {
		s.text(MarkNone, o.say("decided.forbidden"))
		s.items(o.advice(d.Forbidden))
	}
}

// codeSpan puts s in backticks, unless it is empty or contains a backtick itself.
func code(s string) string {
	if s == "" || strings.Contains(s, "`") {
		return s
	}
	return "`" + s + "`"
}

// lossLine describes the loss at this stage of the case: actual, announced, or none.
func (t builder) lossLine() (Mark, string) {
	o := t.o
	switch {
	case t.c.Plan == nil && t.outcome == OutcomeEmpty:
		return MarkNone, ""
	case t.c.Plan == nil:
		return MarkNone, o.say("lost.untouched")
	case !t.outcome.begun():
		return lossMark(t.c.Plan.Loss), o.say("lost.announced", o.lossText(t.c.Plan.Loss))
	}
	return lossMark(t.c.Plan.Loss), o.lossText(t.c.Plan.Loss)
}

func (t builder) lossSection() Section {
	s := Section{ID: "lost"}
	if m, text := t.lossLine(); text != "" {
		s.text(m, text)
	}
	if t.c.Plan != nil {
		if heading, lines := t.o.lossSample(t.c.Plan.Loss); heading != "" {
			s.text(MarkNone, heading)
			s.items(lines)
		}
		t.addLossEvidence(&s)
	}
	if t.c.Plan != nil && t.outcome.begun() && keepsOldFiles(*t.c.Plan) && t.c.Plan.Undoes == "" {
		s.text(MarkNone, t.o.say("lost.aside"))
	}
	if host, command := lossDiffCommand(t.c); command != "" && t.outcome.completed() {
		s.text(MarkNone, t.o.say("lost.list", host, command))
	}
	if host, command := lossDiffCommandBeforeRun(t.c); command != "" && !t.outcome.begun() {
		s.text(MarkNone, t.o.say("lost.list", host, command))
	}
	return s
}

// verificationSection lists every check of the verdict.
func (t builder) verificationSection() Section {
	s := Section{ID: "proven"}
	o, v := t.o, t.c.Verdict
	switch {
	case v == nil && t.outcome.begun() && t.c.Plan.Undoes == "":
		s.text(MarkWarn, o.say("proven.none"))
	case v == nil && t.outcome != OutcomeEmpty:
		s.text(MarkNone, o.say("proven.nothing"))
	}
	if v == nil {
		return s
	}
	if v.Passed {
		s.text(MarkGood, o.say("proven.passed", timestamp(v.At)))
	} else {
		s.text(MarkBad, o.say("proven.failed", timestamp(v.At)))
	}
	tab := Table{Head: o.columnHeads("check", "result", "found")}
	for _, c := range v.Checks {
		tab.Rows = append(tab.Rows, Row{checkMark(c.Result), []string{o.word("check", c.Name), o.word("result", string(c.Result)), o.text(c.Text)}})
	}
	s.table(tab)
	return s
}

// timesSection compares the durations with the objectives.
func (t builder) timesSection() Section {
	s := Section{ID: "times"}
	if t.c.Plan == nil || t.c.Plan.Undoes != "" || !t.outcome.begun() {
		return s
	}
	o, x := t.o, t.doc.Times
	if !x.From.IsZero() {
		s.text(MarkNone, o.say("times.basis", timestamp(x.From)))
	}
	reached := func(v *float64) string {
		if v == nil {
			return o.say("times.never")
		}
		return o.formatDuration(duration(*v))
	}
	var lines []string
	if d := t.c.Diagnosis; d != nil && d.Level.Availability == diagnose.T1 && d.Scenario != diagnose.NoSpace {
		lines = append(lines, o.say("times.serving"))
	}
	lines = append(lines, o.say("times.quorum", reached(x.ToQuorum)), o.say("times.canary", reached(x.ToCanary)),
		o.say("times.verdict", reached(x.ToVerdict)), o.objective("rto", x.RTO, x.RTOMet))
	_, achieved := t.rpoAchieved()
	s.items(append(lines, achieved, o.objective("rpo", x.RPO, x.RPOMet)))
	return s
}

// describeObjective says whether the objective "rto" or "rpo" is set, in seconds, and whether it was met.
func (o Options) objective(name string, want *float64, met *bool) string {
	switch {
	case want == nil:
		return o.text(i18n.New("times.no-" + name))
	case met == nil:
		return o.say("times."+name+"-open", o.formatDuration(duration(*want)))
	case *met:
		return o.say("times."+name+"-met", o.formatDuration(duration(*want)))
	}
	return o.say("times."+name+"-missed", o.formatDuration(duration(*want)))
}

// rpoAchieved describes the period whose writes were lost.
func (t builder) rpoAchieved() (Mark, string) {
	o, x := t.o, t.doc.Times
	switch {
	case !t.outcome.completed():
		return MarkNone, o.say("times.rpo-untested")
	case t.c.Plan.Loss.NoneKnown() && t.c.Plan.Loss.Proven:
		return MarkGood, o.say("times.rpo-zero")
	case t.c.Plan.Loss.NoneKnown():
		return MarkWarn, o.say("times.rpo-known")
	case x.RPOAtMost == nil:
		return MarkOpen, o.say("times.rpo-unknown")
	}
	return MarkWarn, o.say("times.rpo-most", o.formatDuration(duration(*x.RPOAtMost)))
}
