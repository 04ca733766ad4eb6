package plan_test

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// TestWhatTheQuorumLacksIsNotStarted: a member that stands still with writes of
// another life is not started beside the living quorum; the operator may give its
// writes up, and it joins anew.
func TestWhatTheQuorumLacksIsNotStarted(t *testing.T) {
	w := stories.Serving().Dead("m3")
	w.M("m3").Disk.Value.Log.Value.Commit = 5000
	d := diagnose.Diagnose(w.Facts)
	c := choices()
	if _, err := plan.Build(w.Facts, d, c); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("%s has a plan that nobody asked for: %v", d.Scenario, err)
	}
	c.Source = "quorum"
	p, err := plan.Build(w.Facts, d, c)
	if _, anew := p.Step("remove-member@m3"); err != nil || !anew || p.Loss.NoneKnown() {
		t.Errorf("%v, loss %+v, steps %+v", err, p.Loss, p.Steps)
	}
}

// TestEntriesThatMayBeDroppedAreNotExpected: what stands in one log alone was never
// acknowledged. Members that start without it are no failure.
func TestEntriesThatMayBeDroppedAreNotExpected(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for n, beyond := range map[string]int64{"m1": 9, "m2": 4, "m3": 2} {
		log := &w.M(n).Disk.Value.Log.Value
		log.RevisionsBeyondDB, log.Exact = beyond, true
		log.LastIndex = uint64(100 + beyond)
	}
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
	if err != nil || p.Source.Kind != diagnose.FromDisks || p.Expect.MinRevision != 84 {
		t.Errorf("%v: from %s, revision %d is expected, not the 84 that two logs lead to", err, p.Source.ID, p.Expect.MinRevision)
	}
}
