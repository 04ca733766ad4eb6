package report

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Plan writes a plan for the operator to approve: its phases, the data loss and the warnings. With
// Verbose it lists every step and edit, and the questions that will be asked.
func Plan(w io.Writer, p plan.Plan, o Options) error {
	s := &screen{w: w, o: o}
	if o.Verbose {
		s.fullPlan(p)
	} else {
		s.briefPlan(p)
	}
	if s.err != nil {
		return i18n.Errorf("write plan: %w", s.err)
	}
	return nil
}

func (s *screen) fullPlan(p plan.Plan) {
	o := s.o
	s.line(s.paint(bold, o.sayf("PLAN")+" "+p.ID) + "  " + o.text(p.Name()))
	s.item(MarkNone, o.sayf("case %s", p.Case))
	if !p.MayLoseIndirectly() && p.Task != plan.TaskCanary || p.OverwritesFiles() {
		s.item(o.planLoss(p))
	}
	s.supersedes(p)
	s.otherHistories(p.Loss, cluster.MaxHazardNames)
	s.lostItems(o.lossSample(p.Loss))
	s.lostItems(o.lossRunning(p.Loss, podsOnScreen))
	if p.Source.ID != "" {
		s.item(MarkNone, o.sayf("from %s", p.Source.Name()))
	}
	s.undoes(p)
	s.textList(i18n.Textf("BEFORE YOU CONTINUE"), MarkWarn, o.renderAll(warnings(p)))
	s.edits(p, editsOnScreen)
	s.fileChanges(p, maxDiffLines)
	s.heading(i18n.Textf("STEPS"))
	paths := PathsOf(p)
	if paths.Below != "" {
		s.item(MarkNone, o.sayf("… stands for %s", paths.Below))
	}
	s.steps(p, paths)
	s.textList(i18n.Textf("YOU WILL BE ASKED"), MarkNone, o.renderAll(ApprovalQuestions(p)))
}

// undoes writes what a rollback or cleanup does to the earlier case.
func (s *screen) undoes(p plan.Plan) {
	o := s.o
	switch {
	case p.Undoes != "" && p.Basis == "": // a plan from plan.Forget
		s.item(MarkNone, o.sayf("This plan deletes the copy of the backup that was fetched for case %s. That case changed nothing, and the backup stays in the vault.", p.Undoes))
	case p.Undoes != "" && isCleanup(p):
		s.item(MarkBad, o.sayf("This plan DELETES the old data kept by case %s. Afterwards the case cannot be rolled back.", p.Undoes))
	case p.Undoes != "" && p.Task != "":
		s.item(MarkWarn, o.sayf("This plan undoes the changes of case %s.", p.Undoes))
	case p.Undoes != "":
		s.item(MarkWarn, o.sayf("This plan rolls back case %s and restores the old directories.", p.Undoes))
	}
}

// lostItems writes a list of lost items under a heading, if there are any.
func (s *screen) lostItems(heading string, lines []string) {
	if heading != "" {
		s.item(MarkBad, heading)
	}
	for _, l := range lines {
		s.line("      " + oneLine(l))
	}
}

// warnings returns the plan's warnings, except one that is already shown as the loss's doubt.
func warnings(p plan.Plan) []i18n.Text {
	isDoubt := func(t i18n.Text) bool { return p.Loss.Doubt != nil && p.Loss.Doubt.String() == t.String() }
	return slices.DeleteFunc(slices.Clone(p.Warnings), isDoubt)
}

func (o Options) renderAll(ts []i18n.Text) []string {
	var out []string
	for _, t := range ts {
		out = append(out, o.text(t))
	}
	return out
}

// ApprovalQuestions returns the questions that the operator is asked before a plan runs, and what the approval
// covers. The result is never empty.
func ApprovalQuestions(p plan.Plan) []i18n.Text {
	var out []i18n.Text
	switch {
	case !p.Loss.Undetected() && !p.Loss.HasLimit():
		out = append(out, i18n.New("ask.loss-unknown",
			"To accept an unknown amount of data loss, type unknown or pass --accept-loss unknown. --yes does not answer this."))
	case !p.Loss.NoneKnown():
		out = append(out, i18n.New("ask.loss",
			"To accept the counted loss of %[1]d {revision|revisions}, type %[1]d or pass --accept-loss %[1]d. --yes does not answer this.",
			p.Loss.ToAccept()))
	case !p.Loss.Proven:
		out = append(out, i18n.New("ask.unproven",
			"No data loss was detected, but it cannot be ruled out. To accept, type undetected or pass --accept-loss undetected. --yes does not answer this."))
	case p.MayLoseIndirectly():
		out = append(out, i18n.New("ask.plain", "To start the plan, type yes or pass --yes."))
	default:
		out = append(out, i18n.New("ask.once", "To start the plan, type yes or pass --yes. Salvor has verified that no data is lost."))
	}
	if !p.Untrusted().IsZero() {
		out = append(out, i18n.New("ask.untrusted", "To use the untrusted backup, type trust. Neither --yes nor --accept-loss answers this."))
	}
	if p.RestoresCA() {
		out = append(out, i18n.New("ask.ca", "To bring back the earlier CA, type restore-ca or also pass --restore-ca."))
	}
	if len(p.Loss.UnknownPods) > 0 {
		out = append(out, i18n.New("ask.pods",
			"To accept that the pods above are terminated, type end. --accept-loss also answers this, unless --keep-pods is set."))
	}
	var high []int
	for i, s := range p.Steps {
		if s.Action.Risk() == action.RiskHigh {
			high = append(high, i+1)
		}
	}
	if len(high) > 0 {
		out = append(out, i18n.New("ask.irreversible", "Your approval includes steps that Salvor cannot undo: %s.", formatRanges(high)))
	}
	return out
}

func riskMark(r action.Risk) Mark {
	switch r {
	case action.RiskHigh:
		return MarkBad
	case action.RiskLow:
		return MarkWarn
	}
	return MarkNone
}

// steps writes the numbered steps, with the hosts aligned in a column.
func (s *screen) steps(p plan.Plan, paths Paths) {
	number := map[plan.StepID]int{}
	hostWidth := 0
	for i, st := range p.Steps {
		number[st.ID] = i + 1
		hostWidth = max(hostWidth, columns(st.Host))
	}
	digits := len(strconv.Itoa(len(p.Steps)))
	for i, st := range p.Steps {
		lead := fmt.Sprintf("  %*d  %s  ", digits, i+1, padRight(oneLine(st.Host), hostWidth))
		notes := []string{s.o.text(st.Action.Risk().Text())}
		if n := s.o.startNote(p, i, number); n != "" {
			notes = append(notes, n)
		}
		s.step(lead, paths.Short(s.o.text(StepText(st.Action))), s.o.bracketSuffix(s.o.joinWithSemicolons(notes)), riskMark(st.Action.Risk()))
	}
}

// step writes one step. The tail is never wrapped: it follows the text, or goes on a line of its own.
func (s *screen) step(lead, text, tail string, m Mark) {
	lines := wrap(text, s.o.width()-columns(lead))
	for _, l := range lines[:len(lines)-1] {
		s.line(lead + l)
		lead = strings.Repeat(" ", columns(lead))
	}
	last := lines[len(lines)-1]
	if columns(lead)+columns(last)+columns(tail) > s.o.width() {
		s.line(lead + last)
		lead, last, tail = strings.Repeat(" ", columns(lead)), "", strings.TrimSpace(tail)
	}
	s.line(lead + last + s.paint(m.ansi(), tail))
}

// startNote describes when a step starts, unless it simply follows the previous step: together with an
// earlier step, or after specific ones.
func (o Options) startNote(p plan.Plan, i int, number map[plan.StepID]int) string {
	mine := neededNumbers(p.Steps[i], number)
	for k := range i {
		if slices.Equal(mine, neededNumbers(p.Steps[k], number)) {
			return o.sayf("together with %d", k+1)
		}
	}
	if len(mine) == 0 || slices.Contains(mine, i) { // numbers start at 1, so i is the previous step
		return ""
	}
	return o.sayf("after %s", formatRanges(mine))
}

// neededNumbers returns the sorted numbers of the steps that s waits for.
func neededNumbers(s plan.Step, number map[plan.StepID]int) []int {
	var out []int
	for _, n := range s.Needs {
		out = append(out, number[n])
	}
	slices.Sort(out)
	return out
}

// formatRanges formats sorted numbers compactly, such as "1-3, 7".
func formatRanges(ns []int) string {
	var out []string
	for i := 0; i < len(ns); {
		j := i
		for j+1 < len(ns) && ns[j+1] == ns[j]+1 {
			j++
		}
		switch {
		case j == i:
			out = append(out, strconv.Itoa(ns[i]))
		case j == i+1:
			out = append(out, strconv.Itoa(ns[i]), strconv.Itoa(ns[j]))
		default:
			out = append(out, fmt.Sprintf("%d-%d", ns[i], ns[j]))
		}
		i = j + 1
	}
	return strings.Join(out, ", ")
}
