package report

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// SortedBySeverity returns the findings with the most severe first. Within a severity it keeps their
// order, in which causes come before their effects.
func SortedBySeverity(all []rules.Finding) []rules.Finding {
	rank := []rules.Severity{rules.Critical, rules.Warning, rules.Info}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b rules.Finding) int {
		return cmp.Compare(slices.Index(rank, a.Severity), slices.Index(rank, b.Severity))
	})
	return all
}

func (s *screen) findings(d diagnose.Diagnosis) {
	if len(d.Findings) == 0 {
		return
	}
	s.heading(i18n.Textf("FINDINGS"))
	for _, f := range SortedBySeverity(d.Findings) {
		s.item(severityMark(f.Severity), s.o.text(f.Severity.Text())+" · "+s.o.text(f.Text)+s.o.confidence(f))
		s.evidence(f)
	}
}

// confidence returns a suffix for a finding that is not certain.
func (o Options) confidence(f rules.Finding) string {
	if f.Confidence == "" || f.Confidence == rules.Certain {
		return ""
	}
	return " " + o.bracket(o.text(f.Confidence.Text()))
}

// evidence writes a finding's code, the evidence for and against it, and its causes.
func (s *screen) evidence(f rules.Finding) {
	s.detail("[" + string(f.Code) + "]")
	for _, e := range distinct(s.o.renderAll(f.ExplainEvidence())) {
		s.detail("- " + e)
	}
	for _, e := range f.ExplainAgainst() {
		s.detail("≠ " + s.o.text(e))
	}
	if len(f.CausedBy) > 0 {
		s.detail(s.o.sayf("caused by %s", joinCodes(f.CausedBy)))
	}
}
