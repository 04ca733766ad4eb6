package plan

import (
	"reflect"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// StillValid reports whether a plan that was built from earlier facts may still run.
//
// Most plans require an unchanged diagnosis. Two kinds are built while it keeps changing: a rebuild,
// while members crash and restart, and an address change, while connections to the old addresses time
// out. They stay valid as long as the new facts lead to the same steps and no greater loss.
func (p Plan) StillValid(before, now cluster.Facts, d diagnose.Diagnosis) bool {
	if d.Fingerprint() == p.Basis {
		return true
	}
	if p.Expect.BuiltBy == "" && p.Scenario != diagnose.Readdressed {
		return false
	}
	c := Choices{Case: p.Case, Token: "unused", Rewind: p.Rewinds()}
	if c.Rewind || !p.Source.Chosen {
		c.Source = p.Source.ID
	}
	earlier := diagnose.Diagnose(before)
	// A quorum or a disk that has come back may change the operator's mind about the source.
	dataIsBack := !hasQuorum(earlier) && (hasQuorum(d) || d.HighestRevision.Value > earlier.HighestRevision.Value)
	if earlier.Fingerprint() != p.Basis || dataIsBack {
		return false
	}
	was, errBefore := Build(before, earlier, c)
	is, errNow := Build(now, d, c)
	return errBefore == nil && errNow == nil && sameSteps(was, is) && losesNoMore(was, is)
}

func sameSteps(a, b Plan) bool {
	return slices.EqualFunc(a.Steps, b.Steps, func(x, y Step) bool { return x.ID == y.ID && reflect.DeepEqual(x.Action, y.Action) })
}

// losesNoMore reports whether the source is no older, and the loss no larger, than was approved.
func losesNoMore(was, is Plan) bool {
	if is.Loss.Forked && !was.Loss.Forked {
		return false
	}
	if is.Source.ID != was.Source.ID || is.Source.Revision.Value < was.Source.Revision.Value {
		return false
	}
	shown, loss := was.Loss, is.Loss
	if !shown.Revisions.OK {
		return true // any loss was accepted
	}
	return loss.Revisions.OK && loss.Revisions.Value <= shown.Revisions.Value && loss.Separate <= shown.Separate && (loss.Proven || !shown.Proven)
}
