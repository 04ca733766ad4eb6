package plan

import (
	"reflect"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// StillValid reports whether a plan that was built from the facts before may still run, given the
// current facts and their diagnosis d.
//
// Most plans require an unchanged diagnosis. Some are built while it keeps changing: a rebuild or a
// repair of embedded members, while they crash and restart, and an address change, while connections
// to the old addresses time out. They stay valid as long as the
// new facts lead to the same steps and no greater loss.
func (p Plan) StillValid(before, now cluster.Facts, d diagnose.Diagnosis) bool {
	if d.Fingerprint() == p.Basis {
		return true
	}
	if p.Expect.BuiltBy == "" && p.Scenario != diagnose.Readdressed && !p.Config.Embedded() {
		return false
	}
	c := Choices{Case: p.Case, Token: "unused", Rewind: p.Rewinds(), Downgrade: p.Downgrade}
	if c.Rewind || !p.Source.IsDefault() {
		c.Source = p.Source.ID
	}
	earlier := diagnose.Diagnose(before)
	// A quorum or a disk that has come back may change the operator's mind about the source.
	dataIsBack := !earlier.HasQuorum() && (d.HasQuorum() || d.HighestRevision.Value > earlier.HighestRevision.Value)
	if earlier.Fingerprint() != p.Basis || dataIsBack {
		return false
	}
	// p itself cannot be compared: it has a random token, and edits that were fetched from a host.
	approved, errBefore := Build(before, earlier, c)
	current, errNow := Build(now, d, c)
	return errBefore == nil && errNow == nil && sameSteps(approved, current) && losesNoMore(approved, current)
}

func sameSteps(a, b Plan) bool {
	return slices.EqualFunc(a.Steps, b.Steps, func(x, y Step) bool { return x.ID == y.ID && reflect.DeepEqual(x.Action, y.Action) })
}

// losesNoMore reports whether the source is no older, and the loss no larger, than was approved.
func losesNoMore(approved, current Plan) bool {
	if current.Loss.Forked && !approved.Loss.Forked {
		return false
	}
	if current.Source.ID != approved.Source.ID || current.Source.Reached() < approved.Source.Reached() {
		return false
	}
	shown, loss := approved.Loss, current.Loss
	if !shown.Revisions.OK {
		return true // any loss was accepted
	}
	if shown.Undetected() && !loss.Undetected() && !loss.None() {
		return false
	}
	isAsCertain := (loss.Proven || !shown.Proven) && (loss.HasLimit() || !shown.HasLimit())
	return loss.Revisions.OK && loss.ToAccept() <= shown.ToAccept() && loss.SeparateWrites <= shown.SeparateWrites && isAsCertain
}

// CurrentLoss returns what a saved plan loses according to a later diagnosis. That differs from Loss only
// for the rewind of a cluster that has kept serving.
func (p Plan) CurrentLoss(d diagnose.Diagnosis) selection.Loss {
	now, listed := selection.First(d.Candidates, func(c selection.Candidate) bool { return c.ID == p.Source.ID })
	if !listed || p.Loss.Revisions.OK || !d.HasQuorum() || !p.Source.Stored() {
		return p.Loss
	}
	loss := now.Loss.WhileServing()
	loss.Since, loss.UnknownPods = p.Loss.Since, p.Loss.UnknownPods
	isNew := func(pod selection.UnknownPod) bool {
		return !slices.ContainsFunc(p.Loss.UnknownPods, func(shown selection.UnknownPod) bool { return shown.UID == pod.UID })
	}
	if len(now.Loss.UnknownPods) > len(loss.UnknownPods) || slices.ContainsFunc(now.Loss.UnknownPods, isNew) {
		loss.UnknownPods = now.Loss.UnknownPods
	}
	return loss
}
