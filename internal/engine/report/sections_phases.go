package report

import (
	"cmp"
	"fmt"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// maxObjects is how many recreated objects are listed. The plan has all of them.
const maxObjects = 20

func (o Options) operator(by string) string { return cmp.Or(by, o.sayf("an unnamed operator")) }

// phasesSection says who approved the plan, and how far each phase got.
func (t builder) phasesSection() Section {
	o := t.o
	s := Section{ID: "phases", Title: o.sayf("What was done")}
	if len(t.incident.attempts()) == 0 {
		s.addText(MarkNone, o.say("did.nothing", "Nothing was changed."))
	}
	if len(t.incident) > 1 {
		s.addTable(t.caseTable())
	}
	if t.c.Plan == nil {
		return s
	}
	t.addApprovals(&s)
	tab := Table{Head: []string{o.sayf("phase"), o.sayf("host"), o.sayf("took"), o.sayf("result")}}
	for i, x := range t.line.Phases {
		mark, result := o.phaseResult(x)
		took := ""
		if x.State != StatePending {
			took = o.formatDuration(x.Duration())
		}
		tab.Rows = append(tab.Rows, Row{mark, []string{fmt.Sprintf("%d. %s", i+1, o.text(x.Title)), o.shortList(x.Hosts), took, result}})
	}
	s.addTable(tab)
	s.addList(o.sayf("Objects in the plan"), o.firstLines(t.recreatedObjects(), maxObjects))
	s.addList(o.sayf("Problems"), o.firstLines(distinct(t.problems()), maxEvidence))
	return s
}

// caseTable lists the cases of the incident.
func (t builder) caseTable() Table {
	o := t.o
	tab := Table{Head: []string{o.sayf("time (UTC)"), o.sayf("case"), o.sayf("plan"), o.sayf("result")}}
	for i, c := range t.incident {
		purpose := ""
		if c.c.Plan != nil {
			purpose = c.purpose(t.incident[:i])
		}
		tab.Rows = append(tab.Rows, Row{c.outcome.mark(), []string{timeOfDay(c.began()), codeSpan(c.c.Name), purpose, c.shortOutcome()}})
	}
	return tab
}

// shortOutcome says in a word or two how a case has ended.
func (t builder) shortOutcome() string {
	switch o := t.o; {
	case t.wasRolledBack():
		return o.sayf("rolled back")
	case t.c.Plan == nil:
		return o.sayf("no plan")
	case !t.outcome.begun():
		return o.sayf("not started")
	case t.outcome.partial():
		return o.sayf("interrupted")
	case t.outcome == OutcomeRecovered:
		return o.sayf("passed")
	}
	return t.o.sayf("not proven")
}

func (o Options) phaseResult(x PhaseProgress) (Mark, string) {
	word := o.text(Result(x.State).Text())
	switch x.State {
	case StatePending:
		return MarkNone, o.sayf("not started")
	case StateDone:
		return MarkGood, word
	}
	return Result(x.State).mark(), word + o.bracketSuffix(o.sayf("steps done: %d of %d", x.Done, len(x.Steps)))
}

func (t builder) recreatedObjects() (names []string) {
	for _, s := range t.c.Plan.Steps {
		if a, ok := s.Action.(action.MakeObjects); ok && !a.HasEdits() {
			for _, item := range a.Objects {
				names = append(names, codeSpan(item.Ref.String()))
			}
		}
	}
	return names
}

// problems lists the checks that did not pass, and the errors of all runs.
func (t builder) problems() (lines []string) {
	o := t.o
	if v := t.c.Verdict; v != nil {
		for _, c := range v.Checks {
			if m := MarkOf(c.Result); m == MarkBad || m == MarkOpen {
				lines = append(lines, o.labelled(o.text(checkName(c.Name)), o.text(c.Text)))
			}
		}
	}
	for i, r := range t.runs {
		var failures []string
		for _, a := range r.Attempts {
			if a.Error != "" {
				failures = append(failures, o.labelled(codeSpan(string(a.Step)), o.text(i18n.Recorded(a.Error, a.ErrorText))))
			}
		}
		if r.Ended.IsZero() {
			failures = append(failures, o.sayf("The journal does not record its end, so the process was killed or its host failed. The last entry is from %s.",
				timestamp(r.Last)))
		} else if r.Error != "" && len(failures) == 0 {
			failures = append(failures, o.text(i18n.Recorded(r.Error, r.ErrorText)))
		}
		for _, text := range failures {
			lines = append(lines, o.sayf("Run %d: %s", i+1, text))
		}
	}
	return lines
}
