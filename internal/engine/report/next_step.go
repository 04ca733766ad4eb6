package report

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// stepLine is one line of a next step: a label, and either a command or a sentence.
type stepLine struct{ label, command, sentence string }

// stepLines returns what to do, and then the command that continues. A stored diagnosis may have only Next.
func (o Options) stepLines(d diagnose.Diagnosis) []stepLine {
	step, next, then := d.Step, o.sayf("Next"), o.sayf("Then")
	switch {
	case step.Kind == diagnose.StepManual:
		if len(step.Hosts) > 0 {
			next = o.sayf("Next, on %s", o.shortList(step.Hosts))
		}
		return []stepLine{{label: next, command: step.Shell}, {label: then, command: step.Then.String()}}
	case beginsWithAdvice(step):
		return []stepLine{{label: next, sentence: o.abridged(step.Supply)}, {label: then, command: cmp.Or(step.Then.String(), d.Next)}}
	case d.Next != "":
		return []stepLine{{label: next, command: d.Next}}
	}
	return nil
}

// beginsWithAdvice reports whether a step's command helps only once the operator has supplied a fact.
func beginsWithAdvice(s diagnose.Step) bool {
	return s.Kind == diagnose.StepSupply && (s.Salvor.Verb == diagnose.VerbDiagnose || s.Salvor.Verb == diagnose.VerbExplain)
}

// nextStep writes the last lines of a diagnosis.
func (s *screen) nextStep(d diagnose.Diagnosis) {
	for _, l := range s.o.stepLines(d) {
		if l.command == "" {
			s.paragraph("", "", s.o.labelled(l.label, l.sentence))
		} else {
			s.line(s.o.labelled(l.label, s.paint(bold, oneLine(l.command))))
		}
	}
}

// stepMarkdown returns the next step as sentences in Markdown.
func (o Options) stepMarkdown(d diagnose.Diagnosis) (lines []string) {
	for _, l := range o.stepLines(d) {
		lines = append(lines, o.stepLineMarkdown(l))
	}
	return lines
}

func (o Options) stepLineMarkdown(l stepLine) string {
	if l.command != "" {
		l.sentence = codeSpan(l.command)
	}
	return o.labelled(l.label, l.sentence)
}

// prohibition returns the short form of a forbidden action, as it follows "Do not".
func prohibition(action string) i18n.Text {
	switch action {
	case diagnose.ActRestore:
		return i18n.Textf("restore a snapshot")
	case diagnose.ActWipe:
		return i18n.Textf("delete a data dir")
	case diagnose.ActForceNew:
		return i18n.Textf("use --force-new-cluster")
	case diagnose.ActRestartOthers:
		return i18n.Textf("restart the healthy members")
	case diagnose.ActDisarmFirst:
		return i18n.Textf("disarm the alarm first")
	case diagnose.ActRenewCerts:
		return i18n.Textf("renew certificates")
	case diagnose.ActReplace:
		return i18n.Textf("replace the member")
	case diagnose.ActRebuild:
		return i18n.Textf("rebuild")
	}
	return i18n.Text{}
}

// drawForbidden writes as many prohibitions as fit one line. The full diagnosis has all, with their reasons.
func (b *briefDiagnosis) drawForbidden(s *screen) {
	const markWidth = 4
	var actions []string
	line := ""
	for _, a := range b.forbiddenAdvice() {
		short := prohibition(a.Action)
		if short.IsZero() || slices.Contains(actions, s.o.text(short)) {
			continue
		}
		actions = append(actions, s.o.text(short))
		longer := s.o.sayf("Do not %s.", actions[0])
		if last := len(actions) - 1; last > 0 {
			longer = s.o.sayf("Do not %s or %s.", s.o.joinWithCommas(actions[:last]), actions[last])
		}
		if columns(longer)+markWidth > s.o.width() {
			break
		}
		line = longer
	}
	if line != "" {
		s.item(MarkBad, line)
	}
}
