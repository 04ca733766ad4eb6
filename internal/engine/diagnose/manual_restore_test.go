package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// The old data dir is at revision 130, and an older copy of it at 120.
func TestOldDataDirAfterARestoreWithABump(t *testing.T) {
	const bump = 1_000_000_000
	for name, c := range map[string]struct {
		revision, copies int64 // copies is added to the revisions of both copies
		index, restored  uint64
		bySalvor, lost   bool
	}{
		"from an older snapshot":      {revision: bump + 90, index: 101, restored: 3, lost: true},
		"after an earlier bump":       {revision: 2*bump + 90, copies: bump, index: 101, restored: 3, lost: true},
		"by salvor snapshot restore":  {revision: 32000*bump + 90, index: 101, restored: 3, lost: true},
		"the same data, bumped often": {revision: 32000*bump + 130, index: 101, restored: 3},
		"from the same data":          {revision: bump + 130, index: 101, restored: 3},
		"in use since":                {revision: bump + 90, index: cluster.YoungClusterLimit, restored: 3},
		"by Salvor":                   {revision: bump + 90, index: 101, restored: 3, bySalvor: true},
		"never restored":              {revision: bump + 90, index: 101},
		"passed a billion by writing": {revision: bump + 90, copies: bump - 1000, index: 101, restored: 3},
		"too low for a bump":          {revision: bump, index: 101, restored: 3},
	} {
		w := withCopy(stories.Serving(), 0, 0, 0)
		h := &w.Facts.Hosts[0]
		h.Copies[0].Disk.Value.DB.Value.Revision = c.copies + 130
		older := h.Copies[0]
		older.Path, older.Disk.Value.DB.Value.Revision = "/d/m1.older", c.copies+120
		h.Copies = slices.Insert(h.Copies, 0, older)
		restoredAt(w, c.revision, c.index, c.restored)
		if c.bySalvor {
			h.BuiltClusters = []cluster.ID{w.Member("m1").Live.Value.ClusterID}
		}
		d := diagnose.Diagnose(w.Facts)
		if evidence := fmt.Sprint("the cluster is at revision ", c.copies+c.revision%bump); c.lost && !strings.Contains(fmt.Sprint(d.Findings), evidence) {
			t.Errorf("%s: no finding says %q: %v", name, evidence, d.Findings)
		}
		if has(d.Findings, rules.DataLeftBehind) != c.lost || (d.Next == "salvor restore copy:hm1:/d/m1.old") != c.lost {
			t.Errorf("%s: next is %q with findings %v; want the old data dir named: %t", name, d.Next, codesOf(d), c.lost)
		}
	}
}

func TestLossIsForkedOnlyWithTwoHistories(t *testing.T) {
	for revision, want := range map[int64]bool{90: true, 140: false} {
		w := stories.Serving().Snapshot(130)
		w.Facts.AskedLast = true
		restoredAt(w, revision, 101, 3)
		sources := diagnose.Diagnose(w.Facts).Candidates
		i := slices.IndexFunc(sources, func(c selection.Candidate) bool { return c.Kind == selection.FromSnapshot })
		if i < 0 || sources[i].Loss.Forked != want {
			t.Errorf("cluster at revision %d: want a snapshot with Forked = %t, got %+v", revision, want, sources)
		}
	}
}

func TestOldDataDirStaysForkedAfterTheClusterPassesIt(t *testing.T) {
	w := restoredAt(withCopy(stories.Serving(), 0, 0, 0), 5000, 101, 3)
	sources := diagnose.Diagnose(w.Facts).Candidates
	if !slices.ContainsFunc(sources, func(c selection.Candidate) bool { return c.Kind == selection.FromCopy && c.Loss.Forked }) {
		t.Errorf("want a forked copy, got %+v", sources)
	}
}

func TestSnapshotAtTheHighestRevisionMayLackAForksWrites(t *testing.T) {
	w := stories.Serving()
	w.Snapshot(w.Member("m1").Live.Value.Revision).Dead("m2")
	w.Facts.AskedLast, w.Member("m2").Disk.Value.Log.Value.Commit = true, 500
	sources := diagnose.Diagnose(w.Facts).Candidates
	if !slices.ContainsFunc(sources, func(c selection.Candidate) bool { return c.Kind == selection.FromSnapshot && !c.Loss.Revisions.OK }) {
		t.Errorf("want a snapshot with an unknown loss, got %+v", sources)
	}
}

func TestNewerBackupAfterARestoreWithABump(t *testing.T) {
	leftOut := func(w *stories.World) {
		d := &w.Snapshot(130).Dead("m3").Member("m3").Disk.Value
		d.ClusterID.Value++
		d.DB.Value.Revision, d.Log.Value.Restored = 200, 0
	}
	inVault := func(w *stories.World) {
		w.Facts.Identity = cluster.Is(cluster.Identity{Revision: 130, RevisionIn: "vault:b"})
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Revision: 130, Created: w.Facts.At, OnlineTargets: []string{"disk"}}})
	}
	for name, c := range map[string]struct {
		add   func(*stories.World)
		index uint64
		next  string
	}{
		"a newer snapshot":          {func(w *stories.World) { w.Snapshot(130) }, 101, "salvor restore snapshot:hm1:/b/s.db"},
		"a member with more still":  {leftOut, 101, "salvor restore survivor:m3"},
		"the bump is older":         {func(w *stories.World) { withCopy(w.Snapshot(1_000_000_090), 40, 0, 0) }, 101, ""},
		"a member with as much":     {func(w *stories.World) { leftOut(w); w.Member("m3").Disk.Value.DB.Value.Revision = 130 }, 101, "salvor restore survivor:m3"},
		"a cluster that is stopped": {func(w *stories.World) { inVault(holding(w, "", 1_000_000_090).Dead("m1", "m2", "m3")) }, 101, ""},
		"the restored snapshot":     {func(w *stories.World) { w.Snapshot(90) }, 101, ""},
		"the vault, after a while":  {inVault, cluster.YoungClusterLimit, "salvor restore vault:b"},
	} {
		w := restoredAt(stories.Serving(), 1_000_000_090, c.index, 3)
		c.add(w)
		d := diagnose.Diagnose(w.Facts)
		if lost := has(d.Findings, rules.DataLeftBehind); lost != (c.next != "") || lost && d.Next != c.next {
			t.Errorf("%s: next is %q, want %q; findings: %v", name, d.Next, c.next, codesOf(d))
		}
	}
}

// restoredAt puts all members at a revision and raft index. Their WALs begin with a restore at
// the entry restored, unless that is 0.
func restoredAt(w *stories.World, revision int64, index, restored uint64) *stories.World {
	for _, n := range []string{"m1", "m2", "m3"} {
		m := w.Member(n)
		m.Disk.Value.Log.Value.Restored = restored
		m.Live.Value.Revision, m.Live.Value.Index, m.Live.Value.AppliedIndex = revision, index, index
	}
	return w
}
