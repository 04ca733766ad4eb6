package report

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/verdict"
)

// MarkOf returns the mark for the result of a check.
func MarkOf[S verdict.Scale](r verdict.Result[S]) Mark {
	return map[verdict.Outcome]Mark{verdict.Unknown: MarkOpen, verdict.NotApplicable: MarkNone, verdict.Passed: MarkGood,
		verdict.Warned: MarkWarn, verdict.Failed: MarkBad}[r.Outcome()]
}

// facts writes what a result rests on, if the output is verbose.
func (s *screen) facts(names []string) {
	if s.o.Verbose && len(names) > 0 {
		s.detail(s.o.sayf("Observed: %s.", FactList(names)))
	}
}

// FactList joins the names of facts. Subjects that have the same facts are listed together.
func FactList(names []string) string {
	type fact struct{ subject, name string }
	var facts []fact
	for _, name := range names {
		subject, rest, _ := strings.Cut(name, ": ")
		if f := (fact{subject, rest}); !slices.Contains(facts, f) {
			facts = append(facts, f)
		}
	}
	var bySubject []fact
	for _, same := range groupBy(facts, func(f fact) string { return f.subject }) {
		var list []string
		for _, f := range same {
			list = append(list, f.name)
		}
		bySubject = append(bySubject, fact{same[0].subject, strings.Join(list, ", ")})
	}
	var parts []string
	for _, same := range groupBy(bySubject, func(f fact) string { return f.name }) {
		var subjects []string
		for _, f := range same {
			subjects = append(subjects, f.subject)
		}
		parts = append(parts, strings.TrimSuffix(strings.Join(subjects, ", ")+": "+same[0].name, ": "))
	}
	return strings.Join(parts, "; ")
}
