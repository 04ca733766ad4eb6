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
