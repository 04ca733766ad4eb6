package caserun

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

func TestAcceptLossMustCoverUncertainEntries(t *testing.T) {
	l := selection.Loss{Revisions: cluster.Is[int64](1), PossibleRevisions: 4, Bounded: true}
	for limit, want := range map[string]bool{"1": false, "3": false, "4": true} {
		if got := (Approval{AcceptLoss: limit}).acceptsLoss(l); got != want {
			t.Errorf("--accept-loss %s: got %t, want %t", limit, got, want)
		}
	}
	if got := lossConfirmation(l); got != "4" {
		t.Errorf("the prompt asks for %s, want 4", got)
	}
}

func TestANumberDoesNotApproveALowerBound(t *testing.T) {
	l := selection.Loss{Revisions: cluster.Is[int64](3)}
	if (Approval{AcceptLoss: "10"}).acceptsLoss(l) || !(Approval{AcceptLoss: "unknown"}).acceptsLoss(l) {
		t.Error("want only --accept-loss unknown to approve a loss of 3 revisions or more")
	}
}

func TestUndetectedApprovesNoLossThatWasFound(t *testing.T) {
	none := cluster.Is[int64](0)
	for name, c := range map[string]struct {
		loss selection.Loss
		want bool
	}{
		"proven":          {selection.Loss{Revisions: none, Proven: true}, true},
		"not ruled out":   {selection.Loss{Revisions: none}, true},
		"missing pods":    {selection.Loss{Revisions: none, UnknownPods: make([]selection.UnknownPod, 1)}, false},
		"another history": {selection.Loss{Revisions: none, OtherHistories: make([]selection.OtherHistory, 1)}, false},
		"at least 517":    {selection.Loss{Revisions: cluster.Is[int64](517)}, false},
		"at most 517":     {selection.Loss{Revisions: cluster.Is[int64](517), Bounded: true}, false},
		"not counted":     {selection.Loss{}, false},
	} {
		if got := (Approval{AcceptLoss: "undetected"}).acceptsLoss(c.loss); got != c.want || !(Approval{AcceptLoss: "unknown"}).acceptsLoss(c.loss) {
			t.Errorf("%s: undetected approves it: %t, want %t; unknown must too", name, got, c.want)
		}
	}
}
