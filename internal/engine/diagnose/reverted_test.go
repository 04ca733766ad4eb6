package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// A quorum of intact disks proves nothing if another member shows later entries, or a term that too
// few members know.
func restartedOnOldDisk() *stories.World {
	w := stories.Serving().Dead("m1", "m2").NoQuorum("m3").Reverted("m1", "m3")
	live := &w.Member("m3").Live.Value
	live.Index, live.AppliedIndex, live.Revision = 40, 40, 30
	return w
}

func TestReverted(t *testing.T) {
	all := []string{"m1", "m2", "m3"}
	dead := func() *stories.World { return stories.Serving().Dead(all...) }
	log := func(w *stories.World, n string) *cluster.Log { return &w.Member(n).Disk.Value.Log.Value }
	change := func(f func(w *stories.World)) *stories.World { w := dead(); f(w); return w }
	for name, x := range map[string]struct {
		w        *stories.World
		scenario diagnose.Scenario
		source   string
		proven   bool
	}{
		"nobody":       {dead(), diagnose.Stopped, "disks", true},
		"one of three": {dead().Reverted("m1"), diagnose.Stopped, "disks", true},
		"two of three": {dead().Reverted("m1", "m3"), diagnose.DataDamaged, "survivor:m2", false},
		"all, to the same point, which is undetectable": {dead().Reverted(all...), diagnose.Stopped, "disks", true},
		"all, and a snapshot knows more":                {dead().Reverted(all...).Snapshot(70), diagnose.Rewound, "snapshot:hm1:/b/s.db", false},
		"all, and a witness knows more":                 {dead().Reverted(all...).Witness(70), diagnose.Rewound, "survivor:m1", false},
		"all, and a backup knows more": {change(func(w *stories.World) {
			backedUp(w.Reverted(all...), 70, w.Member("m1").Disk.Value.ClusterID.Value)
		}), diagnose.Rewound, "vault:b", false},
		"all, and a backup of another cluster": {change(func(w *stories.World) { backedUp(w.Reverted(all...), 70, 99) }), diagnose.Stopped, "disks", false},
		"two, as only a db shows": {change(func(w *stories.World) {
			w.Reverted("m1", "m3")
			log(w, "m2").Commit = 30
		}), diagnose.DataDamaged, "survivor:m2", false},
		"two, as only the third WAL's commit index shows": {change(func(w *stories.World) {
			w.Reverted("m1", "m3")
			w.Member("m2").Disk.Value.DB.Value.ConsistentIndex, w.Member("m2").Disk.Value.DB.Value.Term = 30, 2
		}), diagnose.DataDamaged, "survivor:m2", false},
		"two, within one term": {change(func(w *stories.World) {
			w.Reverted("m1", "m3")
			for _, n := range []string{"m1", "m3"} {
				log(w, n).Term, log(w, n).LastTerm, w.Member(n).Disk.Value.DB.Value.Term = 3, 3, 3
			}
		}), diagnose.DataDamaged, "survivor:m2", false},
		"two of an idle cluster: they lack no entry, but a term": {change(func(w *stories.World) {
			for _, n := range []string{"m1", "m3"} {
				log(w, n).Term, log(w, n).LastTerm, log(w, n).LastIndex = 2, 2, 100
			}
			log(w, "m2").Commit = 100
		}), diagnose.DataDamaged, "survivor:m2", false},
		"one that lags by an entry":        {change(func(w *stories.World) { log(w, "m3").LastIndex = 99 }), diagnose.Stopped, "disks", true},
		"one is reverted, one is lost":     {dead().Reverted("m1").Gone("m3"), diagnose.Stopped, "disks", false},
		"one is reverted, one unreachable": {dead().Reverted("m1").Unreached("m3"), diagnose.Stopped, "disks", false},
		"one is reverted, one WAL unread": {change(func(w *stories.World) {
			w.Reverted("m1")
			w.Member("m3").Disk.Value.Log = cluster.Unknown[cluster.Log]("permission denied")
		}), diagnose.Stopped, "disks", false},
		"two are reverted, and one of them was started": {restartedOnOldDisk(), diagnose.DataDamaged, "survivor:m2", false},
	} {
		d, c := chosen(x.w)
		if d.Scenario != x.scenario || c.ID != x.source || c.Loss.None() != x.proven {
			t.Errorf("%s: got %s %s from %s with loss %+v, want %s from %s with proven = %t", name, d.Scenario, d.Level, c.ID, c.Loss, x.scenario, x.source, x.proven)
		}
		if _, told := find(d, rules.DiskReverted); told != (x.scenario == diagnose.DataDamaged) {
			t.Errorf("%s: etcd-disk-reverted reported = %v, want %v", name, told, !told)
		}
	}
}

// five returns five stopped members.
func five() *stories.World {
	names := []string{"m1", "m2", "m3", "m4", "m5"}
	return stories.ServingMembers(names...).Dead(names...)
}

// Two reverted disks out of five lose nothing. A third one does, and a lost one cancels the proof.
func TestRevertedOfFive(t *testing.T) {
	for name, x := range map[string]struct {
		w        *stories.World
		scenario diagnose.Scenario
		proven   bool
	}{
		"none":              {five(), diagnose.Stopped, true},
		"two":               {five().Reverted("m1", "m2"), diagnose.Stopped, true},
		"two, and one lost": {five().Reverted("m1", "m2").Gone("m3"), diagnose.Stopped, false},
		"three":             {five().Reverted("m1", "m2", "m3"), diagnose.DataDamaged, false},
	} {
		if d, c := chosen(x.w); d.Scenario != x.scenario || c.Loss.None() != x.proven {
			t.Errorf("%s: got %s %s from %s with loss %+v, want %s with proven = %t", name, d.Scenario, d.Level, c.ID, c.Loss, x.scenario, x.proven)
		}
	}
}

// backedUp puts one backup into the vault.
func backedUp(w *stories.World, revision int64, of cluster.ID) {
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Created: w.Facts.At.Add(-time.Hour), Revision: revision, ClusterID: of.String(), OnlineTargets: []string{"disk"}}})
}

// Two reverted members can elect each other. Their WALs then end in a later term without new writes.
func TestElectionsOfRevertedMembersDoNotOutrankWrites(t *testing.T) {
	for _, c := range []struct {
		revision   int64
		want, next string
	}{{30, "survivor:m2", "salvor recover"}, {200, "survivor:m1", "salvor recover --source survivor:m1"}} {
		w := stories.Serving().Dead("m1", "m2", "m3").Reverted("m1", "m3").Snapshot(70)
		for _, name := range []string{"m1", "m3"} {
			disk := &w.Member(name).Disk.Value
			disk.Log.Value.Term, disk.Log.Value.LastTerm, disk.DB.Value.Revision = 9, 9, c.revision
		}
		if d, got := chosen(w); got.ID != c.want || got.Loss.Proven || d.Next != c.next {
			t.Errorf("reverted members at revision %d: %s, chose %s with loss %+v, next is %q; want %s", c.revision, d.Scenario, got.ID, got.Loss, d.Next, c.want)
		}
	}
}

func TestLossOfARevertedMemberCountsWritesInAnotherWAL(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3").Reverted("m1", "m3")
	for _, name := range []string{"m1", "m3"} {
		log := &w.Member(name).Disk.Value.Log.Value
		log.Term, log.LastTerm = 9, 9
	}
	w.Member("m2").Disk.Value.Log.Value.RevisionsBeyondDB = 5
	if got := candidate(w, "survivor:m1").Loss.Revisions; got.OK {
		t.Errorf("got a loss of %d, want it unknown: the entries may have changed nothing", got.Value)
	}
	w.Member("m2").Disk.Value.Log.Value.Exact = true
	if got := diagnose.Diagnose(w.Facts).Candidates[1]; got.ID != "survivor:m1" || got.Loss.Revisions.Value != 55 {
		t.Errorf("%s loses %d revisions, want survivor:m1 and 55", got.ID, got.Loss.Revisions.Value)
	}
}

// Starting these disks would let m1 win the election and overwrite m2's committed entries.
func TestLaterTermWithoutACommittedEntryShowsARevert(t *testing.T) {
	for name, change := range map[string]func(*stories.World){
		"third member lost": func(w *stories.World) { w.Gone("m3") },
		"crash loop": func(w *stories.World) {
			w.Member("m1").Process.Value.Running, w.Member("m2").Process.Value.Running = true, true
		},
	} {
		for term, want := range map[uint64]string{2: "disks", 9: "survivor:m2"} {
			w := stories.Serving().Dead("m1", "m2", "m3").Reverted("m1", "m3")
			log := &w.Member("m1").Disk.Value.Log.Value
			log.Term, log.LastTerm = term, term
			change(w)
			d, got := chosen(w)
			for _, f := range d.Findings {
				if f.Code == rules.DiskReverted && f.Text.Args[3] != "m2" {
					t.Errorf("%s: the finding names %q as the member with the entry, want m2", name, f.Text.Args[3])
				}
			}
			if got.ID != want || term == 9 && got.Loss.Proven || d.Next != "salvor recover" {
				t.Errorf("%s, term %d: chose %s with loss %+v, next is %q; want %s", name, term, got.ID, got.Loss, d.Next, want)
			}
		}
	}
}

// With five members, a quorum can commit an old entry after a leader without it was deposed.
func TestDeposedLeaderIsNotReverted(t *testing.T) {
	w := five().Reverted("m1")
	for name, term := range map[string]uint64{"m1": 8, "m3": 9, "m4": 9, "m5": 9} {
		log := &w.Member(name).Disk.Value.Log.Value
		log.Term, log.LastTerm = term, term
	}
	if d := diagnose.Diagnose(w.Facts); d.Members[0].State != cluster.StateStopped {
		t.Errorf("m1 is %s, want stopped", d.Members[0].State)
	}
}

func TestOnlyIntactLogsOfOneClusterShowAnInvalidElection(t *testing.T) {
	for name, change := range map[string]func(*stories.World){
		"another cluster": func(w *stories.World) { w.Member("m1").Disk.Value.ClusterID = cluster.Is(cluster.ID(7)) },
		"damaged WAL":     func(w *stories.World) { w.Damaged("m2", cluster.DamageWAL).Gone("m3") },
	} {
		w := stories.Serving().Dead("m1", "m2", "m3").Reverted("m1")
		w.Member("m1").Disk.Value.Log.Value.LastTerm = 9
		for _, member := range []string{"m1", "m2", "m3"} {
			w.Member(member).Disk.Value.Log.Value.Term = 9
		}
		change(w)
		for _, f := range diagnose.Diagnose(w.Facts).Findings {
			if f.Code == rules.DiskReverted {
				t.Errorf("%s: got %v, want no reverted disk", name, f.Evidence)
			}
		}
	}
}

func TestDamagedRevertedMemberDoesNotOutrankTheIntactOne(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3").Reverted("m1", "m3").Damaged("m3", cluster.DamageWAL)
	for _, name := range []string{"m1", "m3"} {
		log := &w.Member(name).Disk.Value.Log.Value
		log.Term, log.LastTerm = 9, 9
	}
	if _, got := chosen(w); got.ID != "survivor:m2" {
		t.Errorf("chose %s, want survivor:m2", got.ID)
	}
}
