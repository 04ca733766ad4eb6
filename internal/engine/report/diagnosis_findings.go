package report

import (
	"cmp"
	"slices"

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

// findingRow is a finding to display, with the other subjects that have the same finding code.
type findingRow struct {
	rules.Finding
	others []string
}

// findingRows condenses findings to fit a screen. It hides those caused by another finding, and
// shows each code once, or up to maxPerCode times if it is critical.
func findingRows(all []rules.Finding) (shown []findingRow, hidden int) {
	countByCode := map[rules.Code]int{}
	for _, f := range SortedBySeverity(all) {
		if len(f.CausedBy) > 0 {
			hidden++
			continue
		}
		i := slices.IndexFunc(shown, func(r findingRow) bool { return r.Code == f.Code })
		countByCode[f.Code]++
		if i < 0 || f.Severity == rules.Critical && countByCode[f.Code] <= maxPerCode {
			shown = append(shown, findingRow{Finding: f})
			continue
		}
		shown[i].others = append(shown[i].others, f.Subject)
	}
	return shown, hidden
}

func (s *screen) findings(d diagnose.Diagnosis) {
	if len(d.Findings) == 0 {
		return
	}
	s.heading("screen.findings")
	if s.o.Verbose {
		for _, f := range SortedBySeverity(d.Findings) {
			s.finding(f)
			s.evidence(f)
		}
		return
	}
	shown, hidden := findingRows(d.Findings)
	for _, r := range shown {
		s.finding(r.Finding)
		if len(r.others) > 0 {
			s.detail(s.o.say("screen.same", s.o.shortList(r.others)))
		}
	}
	if hidden > 0 {
		s.detail(s.o.say("screen.hidden", hidden))
	}
}

func (s *screen) finding(f rules.Finding) {
	text := s.o.word("severity", string(f.Severity)) + " · " + s.o.text(f.Text)
	if f.Confidence != "" && f.Confidence != rules.Certain {
		text += " " + s.o.bracket(s.o.word("confidence", string(f.Confidence)))
	}
	s.item(severityMark(f.Severity), text)
}

// evidence writes a finding's code, the evidence for and against it, and its causes.
func (s *screen) evidence(f rules.Finding) {
	s.detail("[" + string(f.Code) + "]")
	for _, e := range f.ExplainEvidence() {
		s.detail("- " + s.o.text(e))
	}
	for _, e := range f.ExplainAgainst() {
		s.detail("≠ " + s.o.text(e))
	}
	if len(f.CausedBy) > 0 {
		s.detail(s.o.say("screen.silent", joinCodes(f.CausedBy)))
	}
}
