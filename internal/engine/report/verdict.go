package report

import (
	"io"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// Verdict writes the result of a verification with the names of the checks that passed, followed by the others.
// With Verbose it lists every check.
func Verdict(w io.Writer, v casefile.Verdict, o Options) error {
	s := &screen{w: w, o: o}
	checks := distinctChecks(v)
	mark, text := MarkBad, o.sayf("Verification did NOT pass at %s.", timestamp(v.At))
	if v.Passed {
		mark, text = MarkGood, o.sayf("Verification PASSED at %s.", timestamp(v.At))
	}
	if names := o.passedChecks(checks); len(names) > 0 {
		text = o.joinSentences(text, o.sayf("Passed: %s.", o.joinWithCommas(names)))
	}
	s.item(mark, text)
	var unchecked []string
	for _, c := range checks {
		switch name := o.text(checkName(c.Name)); {
		case c.Name == casefile.NewerKubelets || c.Name == casefile.UntestedDNS || c.Name == casefile.UntestedNetwork:
			s.item(MarkWarn, o.abridged(c.Text))
		case o.Verbose || c.Blocks():
			s.item(MarkOf(c.Result), o.labelled(name, o.text(c.Text)))
			s.facts(c.Facts)
		case c.Unchecked() && !slices.Contains(unchecked, name):
			unchecked = append(unchecked, name)
		}
	}
	if len(unchecked) > 0 {
		s.item(MarkWarn, o.sayf("Not checked: %s. The report says why.", o.joinWithCommas(unchecked)))
	}
	if s.err != nil {
		return i18n.Errorf("write verdict: %w", s.err)
	}
	return nil
}

// passedChecks names the checks that passed wherever they were made.
func (o Options) passedChecks(checks []casefile.Check) (names []string) {
	for _, same := range groupBy(checks, func(c casefile.Check) string { return o.text(checkName(c.Name)) }) {
		var results []casefile.CheckResult
		for _, c := range same {
			if !c.Unchecked() { // that has a line of its own
				results = append(results, c.Result)
			}
		}
		if verdict.Combine(results...).Passed() {
			names = append(names, o.text(checkName(same[0].Name)))
		}
	}
	return names
}

// distinctChecks omits the checks that read the same as an earlier one, as those of similar steps do.
func distinctChecks(v casefile.Verdict) (out []casefile.Check) {
	wording := func(c casefile.Check) [3]string { return [3]string{c.Name, c.Result.String(), c.Text.String()} }
	for _, same := range groupBy(v.Checks, wording) {
		out = append(out, same[0])
	}
	return out
}
