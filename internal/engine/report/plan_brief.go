package report

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// briefPlan draws a plan for one screen.
type briefPlan struct {
	p      plan.Plan
	phases []Phase
	// How many lost objects or pods, edits with one reason, and warnings of one kind are listed.
	examples, edits, warnings int
}

func (s *screen) briefPlan(p plan.Plan) {
	b := &briefPlan{p: p, phases: Phases(p, s.o), examples: 3, warnings: planLines}
	if p.Task != "" { // a recovery's edits are its quarantine, which a warning describes
		b.edits = editsOnScreen
	}
	s.fit(planLines, b.draw,
		func() { b.edits = min(b.edits, 2) },
		func() { b.examples, b.warnings = 0, 3 },
		func() { s.dense = true },
		func() { b.edits, b.warnings = 0, 1 })
}

func (b *briefPlan) draw(s *screen) {
	o, p := s.o, b.p
	s.paragraph("", bold, o.labelled(o.sayf("PLAN")+" "+p.ID, o.goal(p)))
	b.drawPhases(s)
	s.fileChanges(p, max(b.edits, 6))
	if b.edits > 0 {
		s.edits(p, b.edits)
	}
	s.gap()
	b.drawLoss(s)
	b.drawIrreversible(s)
	s.undoes(p)
	s.supersedes(p)
	b.drawHazards(s)
	important := slices.DeleteFunc(warnings(p), isNotice)
	for _, text := range o.condensed(important, b.warnings, o.abridged) {
		s.item(MarkWarn, text)
	}
	s.gap()
	s.detailsHint(o.count("%d {step|steps}", len(p.Steps)), o.count("%d {object|objects} edited", len(p.Edits())),
		o.count("%d {notice|notices}", len(warnings(p))-len(important)))
	if canRollBack(p) && p.Task.Traits().KeptByRollback.IsZero() {
		s.line(o.labelled(o.sayf("To undo it afterwards"), "salvor case rollback "+oneLine(cmp.Or(p.Case, "CASE"))))
	}
}

// goal says in a few words what a plan is for.
func (o Options) goal(p plan.Plan) string {
	name := o.text(p.Name())
	switch {
	case isCleanup(p):
		return o.sayf("cleanup")
	case p.Undoes != "":
		return o.sayf("rollback")
	case p.Downgrade != nil:
		return o.sayf("go back to Kubernetes %s, as in backup %s", p.Downgrade.Version, p.Downgrade.Backup)
	case p.HasStep(action.KindBuildMember) && !p.TakesOver():
		return o.sayf("rebuild etcd from %s", p.Source.Name())
	case p.Source.ID != "":
		return name + " · " + o.sayf("from %s", p.Source.Name())
	}
	return name
}

// isFetched reports whether a source is a copy that Salvor has put on a host, such as a backup.
func isFetched(c selection.Candidate, cfg cluster.Config) bool {
	h, _ := cfg.Host(c.Host)
	return path.Dir(path.Dir(c.Path)) == h.FetchedPath()
}

// isNotice reports whether a warning only describes a routine effect of the phases. All other
// warnings are always shown.
func isNotice(t i18n.Text) bool {
	return slices.Contains([]string{"warning.watchers-relist", "warning.api-down", "warning.node-passwords"}, t.Key)
}

// canRollBack reports whether `salvor case rollback` accepts the case once all its steps have run.
func canRollBack(p plan.Plan) bool {
	if p.Undoes != "" || p.TakesOver() || !p.Task.Resumable() {
		return false
	}
	effects := map[plan.StepID]plan.Effect{}
	for _, step := range p.Steps {
		effects[step.ID] = plan.EffectApplied
	}
	// Other errors depend on the state of the hosts at that time.
	_, err := plan.Rollback(p, cluster.Facts{}, effects, plan.Choices{Case: p.Case})
	return !errors.Is(err, plan.ErrIrreversible)
}

// drawLoss writes the lost data and the pods that will be terminated.
func (b *briefPlan) drawLoss(s *screen) {
	o, loss := s.o, b.p.Loss
	misleading := b.p.MayLoseIndirectly() || isCleanup(b.p) || b.p.Task.Traits().OnlyAgents || b.p.Task == plan.TaskCanary
	if !misleading || !loss.None() || b.p.OverwritesFiles() {
		s.item(o.planLoss(b.p))
	}
	s.otherHistories(loss, max(1, b.examples))
	loss.Sample = loss.Sample[:min(len(loss.Sample), b.examples)]
	if heading, lines := o.lossSample(loss); heading != "" {
		s.item(MarkBad, heading)
		for _, l := range lines {
			s.detail(l)
		}
	}
	if len(loss.UnknownPods) == 0 {
		return
	}
	s.item(MarkBad, o.sayf("%d running {pod|pods} that {is|are} not in this data will be TERMINATED:", len(loss.UnknownPods)))
	_, lines := o.lossRunning(loss, b.examples)
	if len(loss.UnknownPods) > b.examples {
		var names []string
		for _, pod := range loss.UnknownPods {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
		lines = []string{o.firstNames(names, max(1, b.examples))}
	}
	for _, l := range lines {
		s.detail(l)
	}
}

func (b *briefPlan) drawIrreversible(s *screen) {
	var numbers []int
	for i, x := range b.phases {
		if x.Irreversible {
			numbers = append(numbers, i+1)
		}
	}
	switch {
	case len(numbers) == 1:
		s.item(MarkBad, s.o.sayf("CANNOT BE UNDONE: phase %d.", numbers[0]))
	case len(numbers) > 1:
		s.item(MarkBad, s.o.sayf("CANNOT BE UNDONE: phases %s.", formatRanges(numbers)))
	}
}

// drawHazards names the risks of a source that the operator selected. The findings of a diagnosis
// cover only the recommended one.
func (b *briefPlan) drawHazards(s *screen) {
	var titles []string
	for _, code := range distinct(rules.HazardCodes(b.p.Source)) {
		titles = append(titles, s.o.text(code.Title()))
	}
	if why := b.p.Source.HazardsUnknown; why != nil && b.p.RestoresOldData() {
		s.item(MarkOpen, s.o.text(*why))
	}
	if len(titles) > 0 && !b.p.Source.Chosen {
		s.item(MarkWarn, s.o.sayf("Risks in this data: %s", s.o.joinWithSemicolons(titles)))
	}
}

// drawPhaseTable writes the numbered phases, with their hosts in a column.
func (b *briefPlan) drawPhaseTable(s *screen) {
	digits, widestTitle, widestHosts := len(strconv.Itoa(len(b.phases))), 0, 0
	for _, x := range b.phases {
		widestTitle, widestHosts = max(widestTitle, columns(x.Title)), max(widestHosts, columns(x.Where(s.o)))
	}
	for i, x := range b.phases {
		lead, where := fmt.Sprintf("  %*d. ", digits, i+1), s.paint(dim, x.Where(s.o))
		room := min(widestTitle, max(s.o.width()/2, s.o.width()-len(lead)-widestHosts-2))
		for _, l := range wrap(x.Title, room) {
			s.line(lead + padRight(l, room) + "  " + where)
			lead, where = strings.Repeat(" ", len(lead)), ""
		}
	}
}

func (b *briefPlan) drawPhases(s *screen) {
	b.drawPhaseTable(s)
	if b.alternates() {
		s.paragraph("  ", dim, s.o.sayf("Some phases alternate; --verbose shows the exact order."))
	}
}

// alternates reports whether the plan returns to an earlier phase, as a rolling restart does.
func (b *briefPlan) alternates() bool {
	var inPhases []plan.Step
	for _, x := range b.phases {
		inPhases = append(inPhases, x.Steps...)
	}
	return !slices.EqualFunc(inPhases, b.p.Steps, func(x, y plan.Step) bool { return x.ID == y.ID })
}
