package report

import (
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// lossLine describes the loss at this stage of the case: actual, announced, or none.
func (t builder) lossLine() (Mark, string) {
	o := t.o
	switch {
	case len(t.earlierLosses()) > 0 && t.outcome != OutcomeRecovered:
		return lossMark(t.totalLoss()), o.lossText(t.totalLoss())
	case t.c.Plan == nil && t.outcome == OutcomeEmpty:
		return MarkNone, ""
	case t.c.Plan == nil:
		return MarkNone, o.joinSentences(o.sayf("At the diagnosis: %s.", o.text(t.diagnosis.Level.Data.Text())),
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

// announcedLoss implements Document.AnnouncedLoss.
func (t builder) announcedLoss() string {
	if t.c.Plan == nil || t.outcome.begun() || len(t.earlierLosses()) > 0 {
		return ""
	}
	_, loss := t.plannedLoss()
	return loss
}

// plannedLoss is like planLoss, but does not promise that a task or a cleanup loses nothing. Their
// Loss covers neither volumes and files, nor changes that the source of an undelete lacks.
func (t builder) plannedLoss() (Mark, string) {
	p := *t.c.Plan
	switch p.Loss, p.Earlier = t.totalLoss(), t.lostInOtherIncidents(); {
	case p.Task == "" && !isCleanup(p), !p.Loss.None(), p.OverwritesFiles():
		return t.o.planLoss(p)
	case t.keepsIntactData():
		return MarkGood, t.o.sayf("etcd's data was intact, and the plan does not replace it.")
	}
	return MarkOpen, t.o.sayf("This operation does not replace etcd's current data. Salvor does not measure other losses.")
}

// keepsIntactData reports whether a task has ended an incident in which the diagnosis found all the data.
func (t builder) keepsIntactData() bool {
	return t.isIncident() && t.diagnosis.Level.Data == diagnose.D0 && !t.c.Plan.MayLoseIndirectly()
}

func (t builder) lossSection() Section {
	s := Section{ID: "lost", Title: t.o.sayf("Data lost")}
	if m, text := t.lossLine(); text != "" {
		s.addText(m, text)
	}
	t.addEarlierLosses(&s)
	if t.outcome == OutcomeRecovered && t.hasLostData() {
		s.addText(MarkNone, t.o.joinSentences(t.rpoResult()...))
	}
	t.dataAttempt().addLostObjects(&s, t.outcome)
	return s
}

// addLostObjects adds what the plan of this case loses, and where to find it. outcome is that of the incident.
func (t builder) addLostObjects(s *Section, outcome Outcome) {
	if t.c.Plan != nil {
		if heading, lines := t.o.lossSample(t.c.Plan.Loss); heading != "" {
			s.addText(MarkNone, heading)
			s.addItems(lines)
		}
		t.addLossEvidence(s)
	}
	if note := t.oldDataNote(); note != "" {
		s.addText(MarkNone, note)
	}
	if host, command := lossDiffCommand(t.c); command != "" && outcome.completed() && !t.wasRolledBack() && t.cleanedUpBy == "" {
		s.addText(MarkNone, t.o.sayf("To list every object that was created, changed or deleted since, run this on %s: `%s`", host, command))
	}
	if host, command := lossDiffCommandBeforeRun(t.c); command != "" && !t.outcome.begun() {
		s.addText(MarkNone, t.o.sayf("To list every object that was created, changed or deleted since, run this on %s: `%s`", host, command))
	}
}
