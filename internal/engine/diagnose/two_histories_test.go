package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Reverted members continued without the others and are now ahead of them. Terms and requests reveal
// the fork, not the length of the WAL.
func TestTwoHistoriesOfOneCluster(t *testing.T) {
	terms := func(at ...cluster.TermStart) []cluster.TermStart {
		return append([]cluster.TermStart{{Term: 1, From: 1}, {Term: 2, From: 5, Sum: 7}}, at...)
	}
	all := terms(cluster.TermStart{Term: 3, From: 50, Sum: 8})
	for name, x := range map[string]struct {
		left, on []cluster.TermStart // of m3, and of m1 and m2
		term     uint64              // the last of m1 and m2
		two      bool
	}{
		"one history":                     {all, terms(all[2], cluster.TermStart{Term: 4, From: 101}), 4, false},
		"one history, no later term":      {all, all, 3, false},
		"a later term replaces it":        {all, terms(cluster.TermStart{Term: 4, From: 42}), 4, true},
		"a term that begins elsewhere":    {all, terms(cluster.TermStart{Term: 3, From: 42}), 3, true},
		"a term with other requests":      {all, terms(cluster.TermStart{Term: 3, From: 50, Sum: 9}), 3, true},
		"a request that is not committed": {all, terms(cluster.TermStart{Term: 3, From: 50}), 3, false},
		"a WAL whose files were purged":   {all, []cluster.TermStart{{Term: 3, From: 60, Sum: 9}}, 3, false},
		"an entry that m3 lost later":     {terms(all[2], cluster.TermStart{Term: 4, From: 101}), terms(all[2], cluster.TermStart{Term: 5, From: 101}), 5, false},
		"neither WAL shows its terms":     {nil, nil, 3, false},
	} {
		build := func() *stories.World {
			w := stories.Serving()
			w.Member("m3").Disk.Value.Log.Value.Terms = x.left
			for _, n := range []string{"m1", "m2"} {
				log := &w.Member(n).Disk.Value.Log.Value
				log.Terms, log.LastTerm, log.Term, log.LastIndex, log.Commit = x.on, x.term, x.term, 300, 299
				w.Member(n).Disk.Value.DB.Value.Term, w.Member(n).Disk.Value.DB.Value.ConsistentIndex = x.term, 290
				w.Member(n).Live.Value.Index, w.Member(n).Live.Value.Term = 300, x.term
			}
			return w
		}
		d := diagnose.Diagnose(build().Dead("m1", "m2", "m3").Facts)
		c, _ := d.Chosen()
		if _, told := find(d, rules.HistoryRewound); told != x.two || (d.Scenario == diagnose.Rewound) != x.two || c.Loss.NoneKnown() == x.two || (c.ID == "disks") == x.two {
			t.Errorf("%s, all stopped: got %s from %s with loss %+v and reported = %v, want %v", name, d.Scenario, c.ID, c.Loss, told, x.two)
		}
		d = diagnose.Diagnose(build().Dead("m3").Facts)
		c, _ = d.Chosen()
		if _, told := find(d, rules.SameIDOtherHistory); told != x.two || (d.Scenario == diagnose.Degraded) != x.two || c.Loss.NoneKnown() == x.two {
			t.Errorf("%s, two serve: got %s with loss %+v and reported = %v, want %v", name, d.Scenario, c.Loss, told, x.two)
		}
		w := build().Dead("m3")
		w.Member("m3").Process.Value.Running = true
		stuck := diagnose.Diagnose(w.Facts)
		if state := stuck.Members[2].State; (state == cluster.StateHeld) != x.two || stuck.Next != d.Next {
			t.Errorf("%s, m3 runs without answering: it is %s and next is %q, want %q", name, state, stuck.Next, d.Next)
		}
	}
}

// Entries that may have changed nothing count neither as a loss nor as a confirmed revision.
func TestUncertainRevisionsAreNotALoss(t *testing.T) {
	for name, x := range map[string]struct {
		db, beyond int64 // of m3, which has applied less
		exact      bool
		seen       int64
	}{
		"an upper bound": {70, 40, false, 80},
		"an exact count": {70, 15, true, 85},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		for _, n := range []string{"m1", "m2", "m3"} {
			d := &w.Member(n).Disk.Value
			d.Log.Value.RevisionsBeyondDB, d.Log.Value.Exact = 5, x.exact
		}
		w.Member("m3").Disk.Value.DB.Value.Revision, w.Member("m3").Disk.Value.DB.Value.ConsistentIndex = x.db, 60
		w.Member("m3").Disk.Value.Log.Value.RevisionsBeyondDB, w.Member("m3").Disk.Value.Log.Value.LastIndex = x.beyond, 100
		if d, c := chosen(w); d.HighestRevision.Value != x.seen || !c.Loss.None() {
			t.Errorf("%s: got highest revision %d with loss %+v, want %d and no loss", name, d.HighestRevision.Value, c.Loss, x.seen)
		}
		if d, c := chosen(w.Gone("m2")); d.HighestRevision.Value != x.seen || c.Loss.Revisions.Value != 0 {
			t.Errorf("%s, one lost: got %s with loss %+v, want no loss", name, d.Scenario, c.Loss)
		}
		if d, c := chosen(w.Gone("m2").Damaged("m3", cluster.DamageWAL)); c.ID != "survivor:m1" || c.Loss.Revisions.Value != 0 {
			t.Errorf("%s, one lost and one damaged: got %s from %s with loss %+v, want survivor:m1 with no loss", name, d.Scenario, c.ID, c.Loss)
		}
	}
}

// A member without a quorum may itself be on the other history, so its WAL is the second choice.
func TestOtherHistoryIsFoundWithoutTheQuorumsWAL(t *testing.T) {
	for forked, readable := range map[string]bool{"m2": true, "m3": false} {
		w := stories.Serving().Dead("m3")
		sums := map[string]uint32{"m1": 7, "m2": 7, "m3": 7}
		sums[forked]++
		for name, sum := range sums {
			w.Member(name).Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 1, From: 1}, {Term: 3, From: 5, Sum: sum}}
		}
		w.Member("m2").Live.Value.Linearizable = cluster.Is(false)
		if !readable {
			w.Member("m1").Disk = cluster.Unknown[cluster.DataDir]("timed out")
		}
		if _, found := find(diagnose.Diagnose(w.Facts), rules.SameIDOtherHistory); found != (forked == "m3") {
			t.Errorf("%s has forked: found is %t, want a finding only for m3", forked, found)
		}
	}
}
