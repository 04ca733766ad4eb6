package plan_test

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// m1 and m2 were reverted to entry 1000 and continued in term 4, while m3 has committed more in
// term 3. The operator has to choose one history.
func TestTwoHistoriesAreNotStartedTogether(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for n, last := range map[string]cluster.TermStart{"m1": {Term: 4, From: 1001}, "m2": {Term: 4, From: 1001}, "m3": {Term: 3, From: 900}} {
		d, end := &w.Member(n).Disk.Value, map[uint64]uint64{4: 1500, 3: 1200}[last.Term]
		d.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 900}, last}
		d.Log.Value.Commit, d.Log.Value.LastIndex, d.Log.Value.LastTerm, d.Log.Value.Term = end, end, last.Term, last.Term
		d.DB.Value.ConsistentIndex, d.DB.Value.Term, d.DB.Value.Revision = end-50, last.Term, int64(end)-100
	}
	build := func(source string) (plan.Plan, error) {
		c := choices()
		c.Source = source
		return plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	}
	for _, source := range []string{"", "disks"} {
		if p, err := build(source); err == nil {
			t.Errorf("source %q: got a plan of %d steps with loss %+v, want an error", source, len(p.Steps), p.Loss)
		}
	}
	if _, err := build(""); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("without a source: got %v, want ErrRefused", err)
	}
	for _, source := range []string{"survivor:m1", "survivor:m3"} {
		if p, err := build(source); err != nil || p.Source.ID != source || p.Loss.NoneKnown() {
			t.Errorf("%s: got error %v, source %s, loss %+v; want that source with a loss", source, err, p.Source.ID, p.Loss)
		}
	}

	// A WAL is not replayed on a db from the other history.
	w.Damaged("m3", cluster.DamageDB)
	for _, n := range []string{"m1", "m2"} {
		w.Member(n).Disk.Value.DB.Value.ConsistentIndex = 1100
	}
	if p, err := build("survivor:m3"); err == nil {
		t.Errorf("the WAL of m3 is replayed on the db of %s", p.Source.DB)
	}
}
