package report

import (
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// Verdict writes the result of each verification check.
func Verdict(w io.Writer, v casefile.Verdict, o Options) error {
	s := &screen{w: w, o: o}
	if v.Passed {
		s.item(MarkGood, o.say("proven.passed", timestamp(v.At)))
	} else {
		s.item(MarkBad, o.say("proven.failed", timestamp(v.At)))
	}
	for _, c := range v.Checks {
		s.item(checkMark(c.Result), o.labelled(o.word("check", c.Name), o.text(c.Text)))
	}
	if s.err != nil {
		return i18n.Errorf("write verdict: %w", s.err)
	}
	return nil
}
