package report

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// retired returns the unfinished cases that the plan supersedes.
func (t builder) retired() []plan.Attempt {
	if t.c.Plan == nil {
		return nil
	}
	return t.c.Plan.Earlier
}

// retires reports whether the case's plan names another case as an earlier attempt.
func (t builder) retires(other builder) bool {
	return slices.ContainsFunc(t.retired(), func(a plan.Attempt) bool { return a.Case == other.c.Name })
}

// LossSoFar returns what a recovery has lost, together with the earlier attempts that its plan names.
// happened is false as long as none of them has replaced any data.
func LossSoFar(c casefile.Case) (loss selection.Loss, happened bool) {
	if c.Plan == nil || c.Plan.Undoes != "" {
		return loss, false
	}
	t := newBuilder(c, Options{}, nil)
	t.incident = incident{t}
	recovered := t.outcome.completed() && c.Plan.Task == ""
	return t.totalLoss(), recovered || t.placedData() || len(t.earlierLosses()) > 0
}

// caseLoss is what one case has lost.
type caseLoss struct {
	name string
	loss selection.Loss
	// source is where its data came from. It is zero if the case directory is missing.
	source selection.Candidate
	// built is the revision that its new data began with, or 0.
	built int64
}

// earlierLosses returns what the incident had lost before this case's plan, oldest first.
func (t builder) earlierLosses() (all []caseLoss) {
	for _, a := range t.retired() {
		isAddedBelow := slices.ContainsFunc(t.incident, func(b builder) bool {
			return b.c.Name == a.Case || b.rollback != nil && b.rollback.Name == a.Case
		})
		if a.Replaced && !isAddedBelow && !t.isOfOtherIncident(a) { // its directory is missing, or it is a rollback that began the incident
			all = append(all, caseLoss{name: a.Case, loss: a.Loss, built: a.BuiltRevision})
		}
	}
	for _, a := range t.incident.attempts() {
		switch {
		case a.c.Name == t.c.Name:
		case a.rollback != nil && firstDone(*a.c.Plan, a.c.Journal, action.KindStartMember).IsZero():
		case a.rollback != nil: // the old data is back, without what was written to the new
			all = append(all, caseLoss{name: a.rollback.Name, loss: a.rollback.Plan.Loss})
		case t.inheritsLossOf(a):
			all = append(all, caseLoss{a.c.Name, a.c.Plan.Loss, a.c.Plan.Source, a.builtRevision()})
		}
	}
	return slices.DeleteFunc(all, func(l caseLoss) bool { return losesNothing(l.loss) })
}

// inheritsLossOf reports whether an earlier attempt has got far enough for its loss to matter to this case.
func (t builder) inheritsLossOf(a builder) bool {
	usesItsData := t.c.Plan != nil && a.builtRevision() > 0 && t.c.Plan.Source.Reached() >= a.builtRevision()
	saidReplaced := slices.ContainsFunc(t.retired(), func(r plan.Attempt) bool { return r.Case == a.c.Name && r.Replaced })
	return usesItsData || saidReplaced || a.placedData() || a.outcome.completed()
}

func losesNothing(l selection.Loss) bool {
	return l.None() && l.SeparateWrites == 0 && !l.SeparateSQLite
}

// totalLoss returns what the incident has lost once this case's plan is complete.
func (t builder) totalLoss() selection.Loss {
	all := t.earlierLosses()
	if p := t.c.Plan; p != nil {
		all = append(all, caseLoss{t.c.Name, p.Loss, p.Source, 0})
	}
	if len(all) == 0 {
		return selection.Loss{}
	}
	total := all[0]
	for _, next := range all[1:] {
		next.loss = total.followedBy(next)
		total = next
	}
	return total.loss
}

// followedBy returns the loss after two attempts. The second adds to the loss if it goes on with the
// data of the first. If it starts over from data that is older than both, they lose the same writes.
func (l caseLoss) followedBy(next caseLoss) selection.Loss {
	startsOver := next.source.Stored()
	if l.built > 0 && next.source.Reached() > 0 {
		startsOver = next.source.Reached() < l.built
	}
	if !startsOver {
		return combineLosses(l.loss, next.loss, l.loss.Revisions.Value+next.loss.Revisions.Value)
	}
	regained := next.source.Reached() - l.source.Reached()
	if regained <= 0 || l.source.Reached() == 0 {
		return combineLosses(l.loss, next.loss, max(l.loss.Revisions.Value, next.loss.Revisions.Value))
	}
	total := next.loss
	if stillLost := l.loss.Revisions.Value - regained; total.Revisions.OK && stillLost > total.Revisions.Value {
		total.Revisions, total.Proven = cluster.Is(stillLost), false
	}
	return total
}

// combineLosses returns the loss of both a and b, which have lost at least the given revisions together.
func combineLosses(a, b selection.Loss, revisions int64) selection.Loss {
	total := a
	if a.NoneKnown() && !b.NoneKnown() {
		total = b
	}
	switch counted := a.Revisions.OK && b.Revisions.OK; {
	case counted:
		total.Revisions = cluster.Is(revisions)
	case revisions > 0:
		total.Revisions = cluster.Unknown[int64]("at least %d {revision|revisions}", revisions)
	}
	if !a.NoneKnown() && !b.NoneKnown() && !b.Since.IsZero() && b.Since.Before(a.Since) {
		total.Since, total.SinceIsFileTime = b.Since, b.SinceIsFileTime
	}
	total.Proven, total.Forked, total.Doubt = a.Proven && b.Proven, a.Forked || b.Forked, cmp.Or(total.Doubt, a.Doubt, b.Doubt)
	total.SeparateWrites, total.SeparateSQLite = max(a.SeparateWrites, b.SeparateWrites), a.SeparateSQLite || b.SeparateSQLite
	return total
}

// dataAttempt returns the last attempt that has replaced the data, or else this case.
func (t builder) dataAttempt() builder {
	for _, a := range slices.Backward(t.incident.attempts()) {
		if a.rollback == nil && a.placedData() && !t.rebuilds() {
			return a
		}
	}
	return t
}

// reachesLogEnd reports whether the incident has lost only what was written after the end of the shipped log.
func (t builder) reachesLogEnd() bool {
	p, total := t.dataAttempt().c.Plan, t.totalLoss()
	if p == nil || total.Forked || !total.Since.Equal(p.Loss.Since) || !t.incident.first().wasDown() {
		return false
	}
	return isLogEnd(p.Source) && !total.Since.IsZero()
}

func isLogEnd(c selection.Candidate) bool {
	return c.Name() == cluster.VaultSource(cluster.NewestBackup).At("end").String()
}

// addEarlierLosses lists the earlier cases that have lost data.
func (t builder) addEarlierLosses(s *Section) {
	var lines []string
	for _, l := range t.earlierLosses() {
		lines = append(lines, t.o.labelled(t.o.sayf("Case %s", codeSpan(l.name)), t.o.lossShort(l.loss)))
	}
	if len(lines) > 0 {
		s.addText(MarkNone, t.o.sayf("This includes the earlier attempts:"))
		s.addItems(lines)
	}
}

// isOfOtherIncident reports whether the cluster has worked since a superseded case.
func (t builder) isOfOtherIncident(a plan.Attempt) bool {
	other, known := t.all.find(a.Case)
	return known && other.canJoinIncident() && !t.incident.has(a.Case)
}

// lostInOtherIncidents returns the superseded cases that have lost data before this incident. They never
// finished, so no report has told of that yet.
func (t builder) lostInOtherIncidents() []plan.Attempt {
	return slices.DeleteFunc(slices.Clone(t.retired()), func(a plan.Attempt) bool {
		return !a.Replaced || a.Loss.NoneKnown() || !t.isOfOtherIncident(a)
	})
}
