package report

import (
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// Verdict writes the result of a verification in one line, followed by the checks that did not pass.
// With Verbose it lists every check.
func Verdict(w io.Writer, v casefile.Verdict, o Options) error {
	s := &screen{w: w, o: o}
	checks := distinctChecks(v)
	mark, text := MarkBad, o.sayf("Verification did NOT pass at %s.", timestamp(v.At))
	if v.Passed {
		mark, text = MarkGood, o.sayf("Verification PASSED at %s.", timestamp(v.At))
	}
	s.line("  " + s.paint(mark.ansi(), mark.sign()) + " " + o.joinSentences(text, o.checkCounts(checks)))
	for _, c := range checks {
		if o.Verbose || c.Result != casefile.Passed && c.Result != casefile.NotApplicable {
			s.item(checkMark(c.Result), o.labelled(o.text(checkName(c.Name)), o.text(c.Text)))
		}
	}
	if s.err != nil {
		return i18n.Errorf("write verdict: %w", s.err)
	}
	return nil
}

// checkCounts says how many checks passed, and how many had nothing to check.
func (o Options) checkCounts(checks []casefile.Check) string {
	counts := map[casefile.Outcome]int{}
	for _, c := range checks {
		counts[c.Result]++
	}
	if counts[casefile.NotApplicable] == 0 {
		return o.sayf("%[1]d {check|checks} passed{, %[2]v not applicable}.", counts[casefile.Passed], "")
	}
	return o.sayf("%[1]d {check|checks} passed{, %[2]v not applicable}.", counts[casefile.Passed], counts[casefile.NotApplicable])
}

// distinctChecks omits the checks that read the same as an earlier one, as those of similar steps do.
func distinctChecks(v casefile.Verdict) (out []casefile.Check) {
	wording := func(c casefile.Check) [3]string { return [3]string{c.Name, string(c.Result), c.Text.String()} }
	for _, same := range groupBy(v.Checks, wording) {
		out = append(out, same[0])
	}
	return out
}
