package report

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Diagnosis writes a diagnosis for a terminal: the severity, the cause, the available data, what to
// do and what not to do, and the next command. f holds the facts that the diagnosis is based on.
// Without Verbose it is condensed to one screen.
func Diagnosis(w io.Writer, d diagnose.Diagnosis, f cluster.Facts, o Options) error {
	s := &screen{w: w, o: o}
	if o.Verbose {
		s.fullDiagnosis(d, f)
	} else {
		s.briefDiagnosis(d, f)
	}
	if s.err != nil {
		return i18n.Errorf("write diagnosis: %w", s.err)
	}
	return nil
}

func (s *screen) fullDiagnosis(d diagnose.Diagnosis, f cluster.Facts) {
	o := s.o
	s.title(d, f)
	if len(d.Members) > 0 {
		s.heading(i18n.Textf("MEMBERS"))
		s.grid(o.memberTable(d, f))
	}
	if len(d.Chain) > 0 {
		s.gap()
		s.grid(o.chainTable(d, f))
		s.facts(linkFacts(d.Chain))
		s.unreached(d)
		s.outages(d, f, maxDiffLines, "")
	}
	s.findings(d)
	s.upgrade(d.Upgrade, d.Step)
	s.candidates(d)
	s.textList(i18n.Textf("UNKNOWN"), MarkOpen, o.unknowns(d))
	s.unjudged(d)
	s.textList(i18n.Textf("DO"), MarkGood, o.advice(d.FurtherAdvice()))
	s.textList(i18n.Textf("DO NOT"), MarkBad, o.advice(d.Forbidden))
	if d.Next != "" {
		s.heading(i18n.Textf("NEXT"))
		if d.Step.Kind == diagnose.StepPlan || d.Step.Kind == "" {
			s.line("    " + s.paint(bold, d.Next))
		} else {
			s.nextStep(d)
		}
	}
}

func levelMark(d diagnose.Diagnosis) Mark {
	switch d.Level.Availability {
	case diagnose.T0:
		if d.HasWarnings() {
			return MarkWarn
		}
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
	s.line(s.paint(bold+";"+m.ansi(), m.sign()+" "+d.Level.String()) + "  " + s.o.incidentName(d))
	s.item(MarkNone, s.o.diagnosisSubtitle(d, f))
	s.item(m, s.o.labelled(s.o.sayf("Cause"), s.o.text(d.Summary)))
}

func (o Options) diagnosisSubtitle(d diagnose.Diagnosis, f cluster.Facts) string {
	cells := []string{f.Config.Cluster, timestamp(d.At)}
	if f.Config.Managed == nil { // the words describe etcd
		cells = append(cells, o.levelWords(d.Level))
	}
	return joinCells(cells)
}

// levelWords describes both axes of a level: availability and data.
func (o Options) levelWords(l diagnose.Level) string {
	return o.joinWithCommas([]string{o.text(l.Availability.Text()), o.text(l.Data.Text())})
}

func (s *screen) candidates(d diagnose.Diagnosis) {
	if len(d.Candidates) == 0 {
		return
	}
	s.heading(i18n.Textf("POSSIBLE DATA SOURCES"))
	for _, c := range namedSources(d.Candidates) {
		s.item(candidateMark(c), c.ID)
		s.detail(s.o.candidateSummary(c, d.At))
		s.detail(s.o.text(c.Why))
		if c.Loss.Doubt != nil && !c.Loss.Proven {
			s.detail(s.o.text(*c.Loss.Doubt))
		}
		s.facts(c.Loss.Facts)
		for _, h := range c.Hazards {
			s.detail("! " + s.o.text(h))
		}
		if c.HazardsUnknown != nil {
			s.detail("? " + s.o.text(*c.HazardsUnknown))
		}
	}
}

// candidateSummary describes a candidate's revision, age, integrity and loss.
func (o Options) candidateSummary(c selection.Candidate, at time.Time) string {
	cells := o.candidateCells(c, at)
	if cells[0] != "" {
		cells[0] = o.say("screen.revision", "revision %s", cells[0])
	}
	if cells[1] != "" && c.Kind != selection.FromQuorum {
		cells[1] = o.sayf("%s old", cells[1])
	}
	return joinCells(cells)
}

// joinCells joins the non-empty cells with a separator.
func joinCells(cells []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(cells), func(c string) bool { return c == "" }), " · ")
}

// textList writes a list under the heading with the message ID head, unless the list is empty.
func (s *screen) textList(head i18n.Text, m Mark, texts []string) {
	if len(texts) == 0 {
		return
	}
	s.heading(head)
	for _, t := range distinct(texts) {
		s.item(m, t)
	}
}

// unjudged lists the facts that could not be read, with the failures that could not be checked.
func (s *screen) unjudged(d diagnose.Diagnosis) {
	if len(d.Unjudged) > 0 && len(d.Unknown) == 0 { // otherwise the heading is already there
		s.heading(i18n.Textf("UNKNOWN"))
	}
	for _, u := range d.Unjudged {
		fact, codes := u.Fact.Text(), joinCodes(u.Codes)
		if u.Skipped {
			s.item(MarkOpen, s.o.sayf("%s: %s: %s; not checked: %s", u.Subject, fact, u.Explain(), codes))
		} else {
			s.item(MarkOpen, s.o.sayf("%s: could not read %s (%s); not checked: %s", u.Subject, fact, u.Explain(), codes))
		}
	}
}
