package report

import (
	"io"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Diagnosis writes a diagnosis for a terminal: the severity, the cause, the available data, what to
// do and what not to do, and the next command. f holds the facts that the diagnosis is based on.
func Diagnosis(w io.Writer, d diagnose.Diagnosis, f cluster.Facts, o Options) error {
	s := &screen{w: w, o: o}
	s.title(d, f)
	if len(d.Members) > 0 {
		s.heading("screen.members")
		s.grid(o.memberTable(d, f))
	}
	s.findings(d)
	s.candidates(d)
	s.textList("screen.unknown", MarkOpen, o.unknowns(d))
	s.unjudged(d)
	s.textList("screen.allowed", MarkGood, o.advice(d.Allowed))
	s.textList("screen.forbidden", MarkBad, o.advice(d.Forbidden))
	if d.Next != "" {
		s.heading("screen.next")
		s.line("    " + s.paint(bold, d.Next))
	}
	if s.err != nil {
		return i18n.Errorf("write diagnosis: %w", s.err)
	}
	return nil
}

func levelMark(d diagnose.Diagnosis) Mark {
	switch d.Level.Availability {
	case diagnose.T0:
		return MarkGood
	case diagnose.T1:
		return MarkWarn
	case diagnose.T2, diagnose.T3:
		return MarkBad
	}
	return MarkOpen
}

func (s *screen) title(d diagnose.Diagnosis, f cluster.Facts) {
	m := levelMark(d)
	s.line(s.paint(bold+";"+m.ansi(), m.sign()+" "+d.Level.String()) + "  " + s.o.word("name", string(d.Scenario)))
	s.item(MarkNone, joinCells([]string{f.Config.Cluster, timestamp(d.At), s.o.levelWords(d.Level)}))
	s.item(m, s.o.labelled(s.o.say("screen.cause"), s.o.text(d.Summary)))
}

// levelWords describes both axes of a level: availability and data.
func (o Options) levelWords(l diagnose.Level) string {
	return o.joinWithCommas([]string{o.word("availability", string(l.Availability)), o.word("data", string(l.Data))})
}

func (s *screen) candidates(d diagnose.Diagnosis) {
	if len(d.Candidates) == 0 {
		return
	}
	s.heading("screen.candidates")
	shown, more := d.Candidates, 0
	if !s.o.Verbose {
		shown, more = limitCandidates(shown, maxOnScreen)
	}
	for _, c := range shown {
		s.item(candidateMark(c), c.ID)
		cells := s.o.candidateCells(c, d.At) // revision, age, integrity, loss
		if cells[0] != "" {
			cells[0] = s.o.say("screen.revision", cells[0])
		}
		if cells[1] != "" && c.Kind != selection.FromQuorum {
			cells[1] = s.o.say("screen.age", cells[1])
		}
		s.detail(joinCells(cells))
		s.detail(s.o.text(c.Why))
		if c.Loss.Doubt != nil && !c.Loss.Proven && (c.Chosen || s.o.Verbose) {
			s.detail(s.o.text(*c.Loss.Doubt))
		}
		s.hazards(d, c)
	}
	if more > 0 {
		s.item(MarkNone, s.o.say("screen.more", more))
	}
}

// hazards writes the risks of restoring a candidate. They are shown in full for the chosen candidate,
// unless the findings already cover them, and otherwise only as codes.
func (s *screen) hazards(d diagnose.Diagnosis, c selection.Candidate) {
	inFindings := slices.ContainsFunc(d.Findings, func(f rules.Finding) bool { return f.Subject == c.ID })
	switch {
	case s.o.Verbose, c.Chosen && !inFindings:
		for _, h := range c.Hazards {
			s.detail("! " + s.o.text(h))
		}
	case len(c.Hazards) > 0:
		s.detail("! " + s.o.say("screen.hazards", joinCodes(rules.HazardCodes(c))))
	}
	if c.HazardsUnknown != nil {
		s.detail("? " + s.o.text(*c.HazardsUnknown))
	}
}

// joinCells joins the non-empty cells with a separator.
func joinCells(cells []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(cells), func(c string) bool { return c == "" }), " · ")
}

// textList writes a list under the heading with the message ID head, unless the list is empty.
func (s *screen) textList(head string, m Mark, texts []string) {
	if len(texts) == 0 {
		return
	}
	s.heading(head)
	for _, t := range texts {
		s.item(m, t)
	}
}

// unjudged writes how many facts could not be read, so that some failures could not be checked. With
// Verbose it lists them.
func (s *screen) unjudged(d diagnose.Diagnosis) {
	hasContent := d.Unread() > 0 || s.o.Verbose && len(d.Unjudged) > 0
	if hasContent && len(d.Unknown) == 0 { // otherwise the heading is already there
		s.heading("screen.unknown")
	}
	if !s.o.Verbose {
		if n := d.Unread(); n > 0 {
			s.detail(s.o.say("screen.unjudged", n))
		}
		return
	}
	for _, u := range d.Unjudged {
		key := "screen.unjudged-one"
		if u.Skipped {
			key = "screen.unjudged-skipped"
		}
		s.item(MarkOpen, s.o.say(key, u.Subject, s.o.word("need", string(u.Fact)), u.Explain(), joinCodes(u.Codes)))
	}
}
