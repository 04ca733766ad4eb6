package report

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// maxEvidence is how many lines of evidence the root cause has. The details have all of them.
const maxEvidence = 6

func isHazard(f rules.Finding) bool { return strings.HasPrefix(string(f.Code), "hazard-") }

// failures returns the findings without those that only concern backups, restoring them and Salvor's own cases.
func (t builder) failures() []rules.Finding {
	if !t.isIncident() || t.diagnosis.Scenario == diagnose.Healthy {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.diagnosis.Findings), func(f rules.Finding) bool {
		aboutACase := f.Code == rules.CaseUnfinished || f.Code == rules.CaseAbandoned || f.Code == rules.RewindUnfinished
		return aboutACase || isHazard(f) || strings.HasPrefix(string(f.Code), "backup-")
	})
}

func (t builder) rootCause() (rules.Finding, bool) { return rules.RootCause(t.failures()) }

func (t builder) findingsWith(code rules.Code) []rules.Finding {
	return slices.DeleteFunc(t.failures(), func(f rules.Finding) bool { return f.Code != code })
}

func byCode(all []rules.Finding) [][]rules.Finding {
	return groupBy(all, func(f rules.Finding) rules.Code { return f.Code })
}

// findingTitle names findings that have the same code, and what they affect.
func (o Options) findingTitle(same []rules.Finding) string {
	var subjects []string
	for _, f := range same {
		subjects = append(subjects, f.Subject)
	}
	title := o.text(same[0].Code.Title())
	if list := o.shortList(distinct(subjects)); list != "" && list != "etcd" { // that subject is the whole cluster
		title += o.bracketSuffix(list)
	}
	return title + o.confidence(same[0])
}

// causeSection states what failed. It uses the findings' titles and evidence, because their texts
// and the diagnosis's summary also tell the operator what to do.
func (t builder) causeSection() Section {
	s := t.incident.first().firstCause()
	s.addList(t.o.sayf("Causes that appeared later"), t.incident.laterCauses())
	return s
}

// laterCauses names the causes that a repair has uncovered. What a diagnosis finds after an attempt has
// replaced the data is that attempt's work, and not a cause.
func (in incident) laterCauses() (titles []string) {
	first, _ := in.first().rootCause()
	for i, t := range in[1:] {
		if in[i].rebuilds() && in[i].outcome.begun() {
			break
		}
		if cause, ok := t.rootCause(); ok && cause.Code != first.Code && !rules.IsSymptom(cause.Code) {
			titles = append(titles, t.o.findingTitle(t.findingsWith(cause.Code)))
		}
	}
	return titles
}

func (t builder) firstCause() Section {
	o := t.o
	s := Section{ID: "cause", Title: o.sayf("Root cause")}
	cause, ok := t.rootCause()
	switch {
	case ok:
		same := t.findingsWith(cause.Code)
		s.Blocks = []Block{{Mark: severityMark(cause.Severity), Text: o.findingTitle(same), Layout: layoutStatement}}
		s.addList(o.sayf("Evidence"), o.evidenceLines(same, rules.Finding.ExplainEvidence))
		s.addList(o.sayf("Reasons for doubt"), o.evidenceLines(same, rules.Finding.ExplainAgainst))
		t.addOutages(&s)
		t.addSymptoms(&s, cause.Code)
	case !t.isIncident():
	case t.diagnosis.Scenario != diagnose.Healthy:
		s.addText(MarkOpen, o.sayf("The diagnosis did not identify a root cause."))
	case t.c.Plan != nil:
		s.addText(MarkNone, o.sayf("The diagnosis found no failure. The case does not record why the operator requested this plan."))
	}
	return s
}

// evidenceLines lists what explain returns for the findings. If there are several, each line names
// the subjects that it applies to.
func (o Options) evidenceLines(same []rules.Finding, explain func(rules.Finding) []i18n.Text) (lines []string) {
	subjects := map[string][]string{}
	for _, f := range same {
		for _, evidence := range explain(f) {
			line := o.text(evidence)
			lines, subjects[line] = append(lines, line), append(subjects[line], f.Subject)
		}
	}
	lines = distinct(lines)
	for i, line := range lines {
		if list := o.shortList(distinct(subjects[line])); len(same) > 1 && !strings.HasPrefix(line, list) {
			lines[i] = o.labelled(list, line)
		}
	}
	return o.firstLines(lines, maxEvidence)
}

// firstLines returns the first n lines, and counts the rest if there are several.
func (o Options) firstLines(lines []string, n int) []string {
	if more := len(lines) - n; more > 1 {
		return append(lines[:n:n], o.sayf("and %d more", more))
	}
	return lines
}

// addSymptoms lists what the root cause led to, directly or not, and the other critical findings.
func (t builder) addSymptoms(s *Section, cause rules.Code) {
	explained := map[rules.Code]bool{cause: true}
	var symptoms, others []rules.Finding
	for _, f := range t.failures() { // causes come before their effects
		switch {
		case f.Code == cause:
		case slices.ContainsFunc(f.CausedBy, func(c rules.Code) bool { return explained[c] }):
			symptoms, explained[f.Code] = append(symptoms, f), true
		case f.Severity == rules.Critical:
			others = append(others, f)
		}
	}
	titles := func(all []rules.Finding) (out []string) {
		for _, same := range byCode(all) {
			out = append(out, t.o.findingTitle(same))
		}
		return out
	}
	s.addList(t.o.sayf("Symptoms"), titles(symptoms))
	s.addList(t.o.sayf("Other critical findings"), titles(others))
}
