package plan_test

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// A stopped member with writes from another history is not started next to the live quorum. The
// operator can discard those writes, and the member then rejoins.
func TestMemberWithExtraWritesIsNotStarted(t *testing.T) {
	w := stories.Serving().Dead("m3")
	w.Member("m3").Disk.Value.Log.Value.Commit = 5000
	d := diagnose.Diagnose(w.Facts)
	c := choices()
	if _, err := plan.Build(w.Facts, d, c); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("%s without a source: got %v, want ErrRefused", d.Scenario, err)
	}
	c.Source = "quorum"
	p, err := plan.Build(w.Facts, d, c)
	if _, replaced := p.Step("remove-member@m3"); err != nil || !replaced || p.Loss.NoneKnown() {
		t.Errorf("got error %v, loss %+v, steps %+v; want m3 replaced with a loss", err, p.Loss, p.Steps)
	}
}

// An entry that is in only one WAL was never acknowledged, so members may start without it.
func TestUncommittedEntriesAreNotExpected(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for n, beyond := range map[string]int64{"m1": 9, "m2": 4, "m3": 2} {
		log := &w.Member(n).Disk.Value.Log.Value
		log.RevisionsBeyondDB, log.Exact = beyond, true
		log.LastIndex = uint64(100 + beyond)
	}
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
	if err != nil || p.Source.Kind != selection.FromDisks || p.Expect.MinRevision != 84 {
		t.Errorf("got error %v, source %s, MinRevision %d; want 84, which two WALs reach", err, p.Source.ID, p.Expect.MinRevision)
	}
}
