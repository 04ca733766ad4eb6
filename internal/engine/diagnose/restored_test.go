package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// setPosition puts a member's files at an entry, with everything committed and applied.
func setPosition(w *stories.World, n string, index, term uint64, revision int64, terms ...cluster.TermStart) *cluster.DataDir {
	d := &w.Member(n).Disk.Value
	d.Log.Value.Commit, d.Log.Value.LastIndex, d.Log.Value.LastTerm, d.Log.Value.Term, d.Log.Value.Terms = index, index, term, term, terms
	d.DB.Value.ConsistentIndex, d.DB.Value.Term, d.DB.Value.Revision = index, term, revision
	if w.Member(n).Live.OK {
		l := &w.Member(n).Live.Value
		l.Index, l.AppliedIndex, l.Term, l.Revision = index, index, term, revision
	}
	return d
}

// Two members were restored and have served since, and the third has the old data. Neither state
// follows from the other.
func TestRestoredWithTheOldToken(t *testing.T) {
	served := []cluster.TermStart{{Term: 1, From: 1}, {Term: 2, From: 4, Sum: 7}}
	for name, x := range map[string]struct {
		restored, to uint64 // the WALs of m1 and m2
		revision     int64
		first        uint64 // the first index of m3's WAL
		terms        []cluster.TermStart
		scenario     diagnose.Scenario
	}{
		"and served for a day":                     {3, 5000, 500_000, 550_000, []cluster.TermStart{{Term: 7, From: 550_000, Sum: 8}}, diagnose.Rewound},
		"and never served":                         {3, 3, 400_000, 550_000, []cluster.TermStart{{Term: 7, From: 550_000, Sum: 8}}, diagnose.DataDamaged},
		"long ago, and the disks were reverted":    {3, 5000, 500_000, 1, append(served[:2:2], cluster.TermStart{Term: 7, From: 9000}), diagnose.DataDamaged},
		"never, and the disks were reverted":       {0, 5000, 4000, 550_000, []cluster.TermStart{{Term: 7, From: 550_000, Sum: 8}}, diagnose.DataDamaged},
		"and wrote more than was lost":             {0, 5000, 590_000, 550_000, []cluster.TermStart{{Term: 7, From: 550_000, Sum: 8}}, diagnose.Rewound},
		"and are far ahead of what was there once": {0, 700_000, 1_100_000, 550_000, nil, diagnose.Rewound},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		setPosition(w, "m3", 600_000, 7, 550_000, x.terms...).Log.Value.FirstIndex = x.first
		if x.first == 1 {
			w.Member("m3").Disk.Value.Log.Value.Restored = x.restored
		}
		for _, n := range []string{"m1", "m2"} {
			setPosition(w, n, x.to, 2, x.revision, served...).Log.Value.Restored = x.restored
		}
		d, c := chosen(w)
		_, accused := find(d, rules.DiskReverted)
		if two := x.scenario == diagnose.Rewound; d.Scenario != x.scenario || accused == two || c.Loss.NoneKnown() == two || c.ID == "disks" {
			t.Errorf("%s: got %s from %s with loss %+v and reverted = %v, want %s", name, d.Scenario, c.ID, c.Loss, accused, x.scenario)
		}
	}
}

// m1 was started with --force-new-cluster and is now ahead of the members that it removed. It lacks
// the writes that they acknowledged without it.
func TestMembersRemovedByForce(t *testing.T) {
	build := func(own, left uint64) *stories.World {
		w := stories.Serving()
		for _, n := range []string{"m2", "m3"} {
			setPosition(w, n, left, 3, int64(left)-100, cluster.TermStart{Term: 3, From: 5, Sum: 7})
		}
		d := setPosition(w, "m1", own, 4, int64(own)-100, cluster.TermStart{Term: 3, From: 5, Sum: 7}, cluster.TermStart{Term: 4, From: 1003, Sum: 8})
		d.Log.Value.Forced = []uint64{1001, 1002}
		list := d.DB.Value.Members
		d.DB.Value.Members, d.DB.Value.RemovedMembers = list[:1], []cluster.ID{list[1].ID, list[2].ID}
		w.Member("m1").Live.Value.Members = cluster.Is(list[:1])
		return w
	}
	for name, x := range map[string]struct {
		own, left uint64
		two       bool
	}{
		"it is behind":              {1100, 1200, true},
		"it is ahead":               {1500, 1200, true},
		"the others had one more":   {1500, 1001, true},
		"it had all that they have": {1500, 1000, false},
	} {
		if d, c := chosen(build(x.own, x.left).Dead("m1", "m2", "m3")); (d.Scenario == diagnose.Rewound) != x.two || (c.ID == "disks") == x.two || c.Loss.NoneKnown() == x.two {
			t.Errorf("%s, stopped: got %s from %s with loss %+v, want two histories = %t", name, d.Scenario, c.ID, c.Loss, x.two)
		}
		if d, c := chosen(build(x.own, x.left).Dead("m2", "m3")); (d.Scenario == diagnose.Degraded) != x.two || c.Loss.NoneKnown() == x.two {
			t.Errorf("%s, serving: got %s with loss %+v and members %+v, want two histories = %t", name, d.Scenario, c.Loss, d.Members, x.two)
		}
	}
}
