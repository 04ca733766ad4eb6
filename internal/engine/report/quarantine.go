package report

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// quarantineSteps returns what is left to do about the quarantine that the incident has begun.
func (t builder) quarantineSteps() []FollowUp {
	const show = "salvor workloads quarantine show"
	switch lift, whole := t.lastLift(); {
	case !t.dataAttempt().c.Plan.Quarantines(), whole:
		return nil
	case lift.c.Plan != nil:
		return []FollowUp{followUp(t.o.sayf("Case %s has lifted the quarantine, but maybe not all of it. `salvor workloads quarantine show` lists what is left.", codeSpan(lift.c.Name)), show)}
	}
	return []FollowUp{followUp(t.o.sayf("The recovery put the cluster in QUARANTINE, and no case in this directory has lifted it. See `salvor workloads quarantine show`."), show)}
}

// lastLift returns the last case that has lifted a part of the incident's quarantine, and whether all is lifted.
func (t builder) lastLift() (last builder, whole bool) {
	recovery := t.dataAttempt()
	if recovery.c.Plan == nil || !recovery.c.Plan.Quarantines() {
		return last, false
	}
	held := slices.DeleteFunc(recovery.c.Plan.Edits(), func(e edit.Edit) bool { return !quarantines(e) })
	for _, o := range t.all.attempts() {
		lifted := o.c.Plan.Task == plan.TaskLift && o.outcome == OutcomeRecovered && !o.wasRolledBack()
		if !lifted || o.began().Before(recovery.began()) {
			continue
		}
		for _, released := range o.c.Plan.Edits() {
			held = slices.DeleteFunc(held, func(e edit.Edit) bool { return e.Object == released.Object })
		}
		last = o
	}
	return last, last.c.Plan != nil && len(held) == 0
}

// quarantines reports whether an edit gives its object the quarantine's label.
func quarantines(e edit.Edit) bool {
	label := []string{"metadata", "labels", inventory.QuarantineLabel}
	created := e.Op == edit.Add && edit.Get(e.Body, label...) != nil
	return created || slices.ContainsFunc(e.Fields, func(f edit.Field) bool { return slices.Equal(f.Path, label) })
}
