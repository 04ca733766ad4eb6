package diagnose_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// positions returns three serving members at the given revisions and applied indexes.
func positions(idle bool, revisions [3]int64, indexes [3]uint64) *stories.World {
	w := stories.Serving()
	for i, name := range []string{"m1", "m2", "m3"} {
		live := &w.Member(name).Live.Value
		live.Revision, live.AppliedIndex, live.Idle = revisions[i], indexes[i], idle
	}
	return w
}

func TestRevisionsThatCannotComeFromOneLog(t *testing.T) {
	oneBusy := positions(true, [3]int64{88, 90, 90}, [3]uint64{101, 101, 101})
	oneBusy.Member("m1").Live.Value.Idle = false
	farAhead := positions(true, [3]int64{5000, 90, 90}, [3]uint64{101, 101, 101})
	farAhead.Member("m1").Live.Value.Idle = false
	for name, c := range map[string]struct {
		world *stories.World
		next  string // empty if the members agree
	}{
		"equal":                       {positions(true, [3]int64{90, 90, 90}, [3]uint64{101, 101, 101}), ""},
		"one is behind":               {positions(true, [3]int64{88, 90, 90}, [3]uint64{99, 101, 101}), ""},
		"read while applying":         {positions(false, [3]int64{88, 90, 90}, [3]uint64{101, 101, 101}), ""},
		"one is read while applying":  {oneBusy, ""},
		"no range is known":           {positions(false, [3]int64{5000, 90, 90}, [3]uint64{101, 101, 101}), ""},
		"one range is known":          {farAhead, ""},
		"entries without a revision":  {positions(true, [3]int64{90, 90, 90}, [3]uint64{99, 101, 101}), ""},
		"same index, other revision":  {positions(true, [3]int64{88, 90, 90}, [3]uint64{101, 101, 101}), "salvor restore survivor:m2"},
		"later index, lower revision": {positions(true, [3]int64{88, 89, 90}, [3]uint64{103, 102, 101}), "salvor restore survivor:m3"},
		"bumped, with fewer writes":   {positions(true, [3]int64{1_000_000_070, 90, 90}, [3]uint64{101, 101, 101}), "salvor restore survivor:m2"},
		"bumped, with more writes":    {positions(true, [3]int64{90, 90, 1_000_000_095}, [3]uint64{101, 101, 101}), "salvor restore survivor:m3"},
		"more revisions than entries": {positions(true, [3]int64{95, 90, 90}, [3]uint64{102, 101, 101}), "salvor restore survivor:m1"},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		if has(d.Findings, rules.Diverged) != (c.next != "") || d.Next != c.next {
			t.Errorf("%s: next is %q, want %q; findings: %v", name, d.Next, c.next, codesOf(d))
		}
	}
}

// Each member's revision was read somewhere between the entries 96 and 101.
func TestBusyMembersAreCompared(t *testing.T) {
	for revision, diverged := range map[int64]bool{84: true, 85: false, 95: false, 96: true} {
		w := positions(false, [3]int64{90, 90, revision}, [3]uint64{100, 100, 100})
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live.Value.AppliedBefore, w.Member(n).Live.Value.Index = 96, 101
		}
		if got := has(diagnose.Diagnose(w.Facts).Findings, rules.Diverged); got != diverged {
			t.Errorf("revision %d beside 90: diverged is %t, want %t", revision, got, diverged)
		}
	}
}

func TestOutvotedMemberIsReplacedUnlessItHasTheMostWrites(t *testing.T) {
	for revision, want := range map[int64]string{85: "salvor recover --hash --source quorum", 95: "salvor restore survivor:m1"} {
		w := positions(true, [3]int64{revision, 90, 90}, [3]uint64{101, 101, 101})
		for name, hash := range map[string]uint32{"m1": 1, "m2": 2, "m3": 2} {
			w.Member(name).Live.Value.CommonHash = cluster.Is(cluster.HashKV{Revision: 85, Hash: hash})
		}
		if d := diagnose.Diagnose(w.Facts); d.Next != want {
			t.Errorf("m1 at revision %d beside 90: next is %q, want %q", revision, d.Next, want)
		}
	}
}

// Each member was restored from a snapshot of its own. Two agree at the lowest revision only.
func TestThreeStatesHaveNoMajority(t *testing.T) {
	w := positions(true, [3]int64{70, 80, 90}, [3]uint64{101, 101, 101})
	for name, hash := range map[string]uint32{"m1": 1, "m2": 2, "m3": 2} {
		w.Member(name).Live.Value.CommonHash = cluster.Is(cluster.HashKV{Revision: 70, Hash: hash})
	}
	d := diagnose.Diagnose(w.Facts)
	if d.Members[0].Outvoted || d.Next != "salvor restore survivor:m3" {
		t.Errorf("m1 is outvoted: %v; next is %q, want a restore from m3", d.Members[0].Outvoted, d.Next)
	}
}

// m2 and m3 were restored by hand. They agree with each other, and have less data than m1.
func TestRestoredMajorityDoesNotOutvote(t *testing.T) {
	for name, c := range map[string]struct {
		index, firstIndex, restored uint64
		othersRestored              []uint64
		next                        string
	}{
		"nobody was restored":      {50_000, 50, 0, []uint64{0, 0}, "salvor recover --hash --source quorum"},
		"only m2 was restored":     {50_000, 50, 0, []uint64{3, 0}, "salvor restore survivor:m1"},
		"m1 has its first entries": {130, 1, 0, []uint64{3, 3}, "salvor restore survivor:m1"},
		"m1 has run for long":      {50_000, 50, 0, []uint64{3, 3}, "salvor restore survivor:m1"},
		"m1 was restored too":      {130, 1, 3, []uint64{3, 3}, "salvor recover --hash --source quorum"},
		"m1 joined later":          {1200, 50, 0, []uint64{3, 3}, "salvor recover --hash --source quorum"},
	} {
		w := positions(true, [3]int64{95, 90, 90}, [3]uint64{c.index, 101, 101})
		for i, n := range []string{"m2", "m3"} {
			log := &w.Member(n).Disk.Value.Log.Value
			log.FirstIndex, log.Restored = 1, c.othersRestored[i]
			w.Member(n).Live.Value.CommonHash = cluster.Is(cluster.HashKV{Revision: 90, Hash: 2})
		}
		m1 := w.Member("m1")
		m1.Live.Value.Index, m1.Live.Value.CommonHash = c.index, cluster.Is(cluster.HashKV{Revision: 90, Hash: 1})
		m1.Disk.Value.Log.Value.FirstIndex, m1.Disk.Value.Log.Value.Restored = c.firstIndex, c.restored
		d := diagnose.Diagnose(w.Facts)
		if d.Next != c.next || d.Members[0].Outvoted != strings.HasSuffix(c.next, "quorum") {
			t.Errorf("%s: m1 is outvoted: %t; next is %q, want %q", name, d.Members[0].Outvoted, d.Next, c.next)
		}
	}
}

// m1 and m3 were restored from different snapshots and elected a leader. At m1's revision, m3 has
// the same hash as m2, which kept its log. Stopping m1 would leave no quorum.
func TestRestoredAndUnrestoredMemberAreNoMajority(t *testing.T) {
	for name, kept := range map[string]struct{ firstIndex, index uint64 }{
		"m2 has its first entries": {1, 130},
		"m2 has run for long":      {50, 50_000},
	} {
		w := positions(true, [3]int64{80, 95, 90}, [3]uint64{101, kept.index, 101})
		for n, hash := range map[string]uint32{"m1": 1, "m2": 2, "m3": 2} {
			w.Member(n).Live.Value.CommonHash = cluster.Is(cluster.HashKV{Revision: 80, Hash: hash})
		}
		for _, n := range []string{"m1", "m3"} {
			log := &w.Member(n).Disk.Value.Log.Value
			log.FirstIndex, log.Restored = 1, 3
		}
		w.Member("m2").Live.Value.Index, w.Member("m2").Disk.Value.Log.Value.FirstIndex = kept.index, kept.firstIndex
		if d := diagnose.Diagnose(w.Facts); d.Members[0].Outvoted || d.Next != "salvor restore survivor:m2" {
			t.Errorf("%s: m1 is outvoted: %t; next is %q, want a restore from m2", name, d.Members[0].Outvoted, d.Next)
		}
	}
}

func TestMemberThatRunsWithoutItsWAL(t *testing.T) {
	w := stories.Serving().Dead("m3").Damaged("m3", cluster.DamageBehind)
	w.Member("m3").Process.Value.Running = true
	d := diagnose.Diagnose(w.Facts)
	if d.Members[2].State != cluster.StateDamaged || d.Scenario != diagnose.MemberLost {
		t.Errorf("m3 is %s in scenario %s, want it damaged and replaced", d.Members[2].State, d.Scenario)
	}
}

func TestUnreachableMajorityAdvisesGoneFlag(t *testing.T) {
	d := diagnose.Diagnose(stories.Serving().Unreached("m2", "m3").NoQuorum("m1").Facts)
	for _, a := range d.Allowed {
		if a.Action == diagnose.ActGiveUp && strings.Contains(a.Text.String(), "--gone hm2 --gone hm3") {
			return
		}
	}
	t.Errorf("no advice names --gone: %v", d.Allowed)
}

// All WALs were deleted, and two members got an old snapshot. They serve; the third has more.
func TestDamagedMemberHasMoreThanTheQuorum(t *testing.T) {
	w := stories.Serving().Dead("m3").Damaged("m3", cluster.DamageBehind)
	w.Member("m3").Process.Value.Running = true
	w.Member("m3").Disk.Value.DB.Value.Revision = 200
	d := diagnose.Diagnose(w.Facts)
	if c, _ := d.Chosen(); d.Scenario != diagnose.Rewound || c.Loss.Proven || !strings.HasSuffix(d.Next, ":m3") {
		t.Errorf("scenario %s, next %q, loss %+v; want a choice, and m3 named", d.Scenario, d.Next, c.Loss)
	}
}

// m1's WAL has term 3 from entry 10 on, and has committed entries up to 50.
func TestSnapshotRevealsRevertedDisks(t *testing.T) {
	for name, c := range map[string]struct {
		index, term uint64
		forkedFrom  []string
		proven      bool
	}{
		"the same entry":                        {50, 3, nil, true},
		"the same term with other writes":       {50, 3, []string{"m1"}, false},
		"other writes than another member":      {50, 3, []string{"m9"}, true},
		"an older term":                         {50, 2, nil, false},
		"an older term, beyond the commit":      {51, 2, nil, false},
		"an older term, beyond the log":         {5000, 2, nil, false},
		"a later term":                          {50, 4, nil, false},
		"a later term, beyond the commit":       {51, 4, nil, false},
		"no term, as etcd 3.4 writes it":        {50, 0, nil, false},
		"an entry that was purged from the WAL": {5, 2, nil, false},
		"an older term, before a restore":       {5000, 2, nil, false},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3").Snapshot(40)
		s, disk := &w.Facts.Hosts[0].Snapshots[0], &w.Member("m1").Disk.Value
		s.DB.Value.ConsistentIndex, s.DB.Value.Term, s.ForkedFromLogs = c.index, c.term, c.forkedFrom
		disk.Log.Value.Terms, disk.Log.Value.Commit, disk.DB.Value.ConsistentIndex = []cluster.TermStart{{Term: 3, From: 10}}, 50, 50
		disk.Log.Value.FromBootstrap = !strings.HasSuffix(name, "restore")
		if got, _ := diagnose.Diagnose(w.Facts).Chosen(); got.Loss.Proven != c.proven || c.proven && got.Kind != selection.FromDisks {
			t.Errorf("%s: %s is chosen with %+v; want proven %v", name, got.ID, got.Loss, c.proven)
		}
	}
}

func TestASnapshotFromBeforeARestoreDoesNotEndAConflict(t *testing.T) {
	w := positions(true, [3]int64{1_000_000_050, 1_000_000_060, 1_000_000_060}, [3]uint64{101, 101, 101}).Snapshot(85)
	if d := diagnose.Diagnose(w.Facts); d.Next != "salvor restore survivor:m2" {
		t.Errorf("next is %q, want a restore from m2", d.Next)
	}
}

func TestWritesOfAMemberThatRanAloneAreCounted(t *testing.T) {
	w := stories.Serving().Dead("m3")
	disk := &w.Member("m3").Disk.Value
	disk.ClusterID, disk.Log.Value.Writes = cluster.Is(cluster.ID(0xbad)), 7
	disk.DB.Value.Members, disk.DB.Value.Revision = disk.DB.Value.Members[2:], 8
	if _, c := chosen(w); c.Kind != selection.FromQuorum || c.Loss.SeparateWrites != 7 {
		t.Errorf("%s loses %+v, want 7 separate writes", c.ID, c.Loss)
	}
	if c := diagnose.MemberSources(w.Facts)[0]; c.Loss.SeparateWrites != 7 {
		t.Errorf("a restore from %s loses %+v, want 7 separate writes", c.ID, c.Loss)
	}
}

// Two disks were reverted and elected a leader, while m2 kept running.
func TestMembersThatCommittedAnEntryInDifferentTerms(t *testing.T) {
	for liveTerm, want := range map[uint64]string{9: "salvor restore survivor:m2", 10: ""} {
		w := positions(false, [3]int64{60, 90, 60}, [3]uint64{101, 101, 101})
		w.Member("m2").Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 1}}
		for _, name := range []string{"m1", "m3"} {
			log := &w.Member(name).Disk.Value.Log.Value
			log.Commit, log.LastTerm, log.Terms = 70, 9, []cluster.TermStart{{Term: 3, From: 1}, {Term: 9, From: 71}}
			w.Member(name).Live.Value.Term = liveTerm // in term 10, the entries of term 9 may be gone again
		}
		if d := diagnose.Diagnose(w.Facts); d.Next != want {
			t.Errorf("in term %d: next is %q, want %q; findings: %v", liveTerm, d.Next, want, codesOf(d))
		}
	}
}

// m2 was restored at revision 220, and has then applied all of m1's writes again.
func TestWritesThatWereAppliedTwiceCountOnce(t *testing.T) {
	for revisions, want := range map[[3]int64]string{{140, 359, 300}: "m3", {140, 359, 140}: "m2", {250, 469, 250}: "m2"} {
		w := positions(true, revisions, [3]uint64{101, 101, 101})
		first, second := &w.Member("m1").Disk.Value.Log.Value, &w.Member("m2").Disk.Value.Log.Value
		first.FromBootstrap, second.Restored = true, 3
		first.Terms = []cluster.TermStart{{Term: 3, From: 1, Sum: 7}}
		second.Terms = first.Terms
		if want == "m2" { // an earlier state of m2 has the same repeats, and must not overtake it
			w.Snapshot(revisions[1] - 2)
		}
		if d := diagnose.Diagnose(w.Facts); d.Next != "salvor restore survivor:"+want {
			t.Errorf("at the revisions %v: next is %q, want a restore from %s", revisions, d.Next, want)
		}
	}
}

func TestLastMemberUnderACorruptAlarmMustBeNamed(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").NoQuorum("m1").Snapshot(70)
	w.Member("m1").Live.Value.Alarms = cluster.Is([]cluster.Alarm{{Type: "CORRUPT"}})
	if _, c := chosen(w); c.Kind == selection.FromSurvivor && !c.NeedsName {
		t.Errorf("%s is used without being named", c.ID)
	}
}

// The WAL may have an entry that a lost leader has acknowledged, and that the member does not know to be committed.
func TestRunningMemberWithAnUnreadWALProvesNothing(t *testing.T) {
	w := stories.Serving().Gone("m3").Dead("m1").NoQuorum("m2")
	w.Member("m2").Disk = cluster.Unknown[cluster.DataDir]("permission denied")
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		if c.Loss.None() {
			t.Errorf("%s is proven to lose nothing", c.ID)
		}
	}
}
