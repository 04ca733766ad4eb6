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
		s.addItems(o.renderAll(warnings(*t.c.Plan)))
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
	for _, a := range t.doc.Accepted {
		by, note := o.operator(a.By), ""
		if a.Note != "" {
			note = o.say("decided.note", " (%s)", o.text(ApprovalText(a.Note)))
		}
		s.addText(MarkNone, o.sayf("At %s, %s approved the plan%s.", timestamp(a.At), by, note))
	}
	if len(t.doc.Accepted) == 0 && len(t.runs) > 0 {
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

// lossLine describes the loss at this stage of the case: actual, announced, or none.
func (t builder) lossLine() (Mark, string) {
	o := t.o
	switch {
	case t.c.Plan == nil && t.outcome == OutcomeEmpty:
		return MarkNone, ""
	case t.c.Plan == nil:
		return MarkNone, o.joinSentences(o.sayf("At the diagnosis: %s.", o.text(t.doc.Level.Data.Text())),
			o.sayf("Nothing was changed, so Salvor caused no data loss."))
	case !t.outcome.begun():
		mark, loss := t.plannedLoss()
		return mark, o.sayf("The plan has not run, so Salvor caused no data loss. If it runs: %s", loss)
	case t.outcome.partial():
		_, loss := t.plannedLoss()
		return MarkOpen, o.sayf("The plan is not complete. If it completes: %s", loss)
	case t.outcome == OutcomeUnverified || t.outcome == OutcomeNotProven:
		_, loss := t.plannedLoss()
		return MarkOpen, o.sayf("The result is not verified. According to the plan: %s", loss)
	}
	return t.plannedLoss()
}

// plannedLoss is like planLoss, but does not promise that a task or a cleanup loses nothing. Their
// Loss covers neither volumes and files, nor changes that the source of an undelete lacks.
func (t builder) plannedLoss() (Mark, string) {
	p := *t.c.Plan
	if (p.Task != "" || isCleanup(p)) && p.Loss.None() && !p.OverwritesFiles() {
		return MarkOpen, t.o.sayf("This operation does not replace etcd's current data. Salvor does not measure other losses.")
	}
	return t.o.planLoss(p)
}

func (t builder) lossSection() Section {
	s := Section{ID: "lost", Title: t.o.sayf("Data lost")}
	if m, text := t.lossLine(); text != "" {
		s.addText(m, text)
	}
	if times := t.doc.Times; t.outcome == OutcomeRecovered && t.c.Plan.Task == "" && !t.c.Plan.Loss.NoneKnown() {
		achieved := t.rpoAchieved()
		s.addText(MarkNone, t.o.joinSentences(achieved, t.o.describeRPO(times.RPO, times.RPOMet)))
	}
	if t.c.Plan != nil {
		if heading, lines := t.o.lossSample(t.c.Plan.Loss); heading != "" {
			s.addText(MarkNone, heading)
			s.addItems(lines)
		}
		t.addLossEvidence(&s)
	}
	if note := t.oldDataNote(); note != "" {
		s.addText(MarkNone, note)
	}
	if host, command := lossDiffCommand(t.c); command != "" && t.outcome.completed() && !t.wasRolledBack() && t.cleanedUpBy == "" {
		s.addText(MarkNone, t.o.sayf("To list every object that was created, changed or deleted since, run this on %s: `%s`", host, command))
	}
	if host, command := lossDiffCommandBeforeRun(t.c); command != "" && !t.outcome.begun() {
		s.addText(MarkNone, t.o.sayf("To list every object that was created, changed or deleted since, run this on %s: `%s`", host, command))
	}
	return s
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
		tab.Rows = append(tab.Rows, Row{checkMark(c.Result), []string{o.text(checkName(c.Name)), o.text(c.Result.Text()), o.text(c.Text)}})
	}
	s.addTable(tab)
	return s
}

// timesSection compares the durations with the objectives.
func (t builder) timesSection() Section {
	s := Section{ID: "times", Title: t.o.sayf("Recovery objectives (RTO, RPO)")}
	if t.c.Plan == nil || t.c.Plan.Undoes != "" || !t.outcome.begun() {
		return s
	}
	o, times := t.o, t.doc.Times
	if t.c.Plan.Task != "" {
		s.addText(MarkNone, o.sayf("The objectives apply only to a recovery of etcd."))
		return s
	}
	if !times.From.IsZero() {
		s.addText(MarkNone, o.sayf("All durations are measured from %s, when the observation began. Salvor cannot know when the outage itself began.",
			timestamp(times.From)))
	}
	reached := func(v *float64) string {
		if v == nil {
			return o.sayf("not reached")
		}
		return o.formatDuration(fromSeconds(*v))
	}
	var lines []string
	if d := t.c.Diagnosis; d != nil && d.Level.Availability == diagnose.T1 && d.Scenario != diagnose.NoSpace && !t.stopsServingCluster() {
		lines = append(lines, o.sayf("etcd had quorum throughout."))
	}
	lines = append(lines, o.sayf("Time to the first quorum read: %s.", reached(times.ToQuorum)),
		o.sayf("Time to the first write read back from every member: %s.",
			reached(times.ToCanary)),
		o.sayf("Time to successful verification: %s.", reached(times.ToVerdict)), o.describeRTO(times.RTO, times.RTOMet))
	achieved := t.rpoAchieved()
	s.addItems(append(lines, achieved, o.describeRPO(times.RPO, times.RPOMet)))
	return s
}

// describeRTO says whether an RTO is set, in seconds, and whether it was met.
func (o Options) describeRTO(want *float64, met *bool) string {
	if want == nil {
		return o.sayf("No RTO objective is configured.")
	}
	objective := o.formatDuration(fromSeconds(*want))
	switch {
	case met == nil:
		return o.sayf("RTO objective %s: cannot be evaluated yet.", objective)
	case *met:
		return o.sayf("RTO objective %s: met.", objective)
	}
	return o.sayf("RTO objective %s: MISSED.", objective)
}

// describeRPO says whether an RPO is set, in seconds, and whether it was met.
func (o Options) describeRPO(want *float64, met *bool) string {
	if want == nil {
		return o.sayf("No RPO objective is configured.")
	}
	objective := o.formatDuration(fromSeconds(*want))
	switch {
	case met == nil:
		return o.sayf("RPO objective %s: cannot be evaluated.", objective)
	case *met:
		return o.sayf("RPO objective %s: met.", objective)
	}
	return o.sayf("RPO objective %s: MISSED, or not shown to be met.", objective)
}

// rpoAchieved describes the period whose writes were lost.
func (t builder) rpoAchieved() string {
	o, times := t.o, t.doc.Times
	switch {
	case !t.outcome.completed():
		return o.sayf("RPO: nothing was recovered, so there is nothing to measure.")
	case t.c.Plan.OverwritesFiles():
		return o.sayf("RPO achieved: unknown.")
	case t.c.Plan.Loss.NoneKnown() && t.c.Plan.Loss.Proven:
		return o.sayf("RPO achieved: 0. No acknowledged write is lost.")
	case t.c.Plan.Loss.NoneKnown():
		return o.sayf("RPO achieved: 0 as far as is known, but not verified.")
	case times.RPOAtMost == nil:
		return o.sayf("RPO achieved: unknown.")
	}
	return o.sayf("RPO achieved: at most %s (from the source's last write to the start of the observation).",
		o.formatDuration(fromSeconds(*times.RPOAtMost)))
}
