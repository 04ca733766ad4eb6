package diagnose_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Two intact WALs would prove that nothing is lost, but no db reaches them. The only member with a
// db was down for a long time.
func TestLongerWALWithoutDBMakesLossUnproven(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for _, name := range []string{"m2", "m3"} {
		log := &w.Damaged(name, cluster.DamageDB).Member(name).Disk.Value.Log.Value
		log.FirstIndex, log.LastIndex, log.ReachIndex, log.Commit = 500, 900, 900, 900
		w.Member(name).Disk.Value.DB = cluster.Unknown[cluster.DB]("damaged")
	}
	c, _ := diagnose.Diagnose(w.Facts).Chosen()
	if c.ID != "survivor:m1" || c.Loss.Proven || c.Loss.NoneKnown() || c.Loss.Doubt == nil || c.Loss.Doubt.Key != "candidate.behind-log" {
		t.Errorf("chose %s with loss %+v, want survivor:m1 with an unknown loss", c.ID, c.Loss)
	}
}

// renewed returns data of one cluster whose leases were last renewed the given time ago.
func renewed(w *stories.World, ago time.Duration) cluster.Known[cluster.Hazards] {
	return cluster.Is(cluster.Hazards{System: "uid", Renewed: w.Facts.At.Add(-ago)})
}

// lastSurvivor returns a world in which only m1 has data. The data is a day old, but m1 was started
// again since, so its files are new.
func lastSurvivor() *stories.World {
	w := stories.Serving().Gone("m2", "m3").Dead("m1")
	w.Member("m1").Hazards, w.Member("m1").Disk.Value.Modified = renewed(w, 24*time.Hour), w.Facts.At
	return w
}

// A WAL on a substitute base is chosen if nothing has more. Its loss is proven only on a snapshot that
// shares its writes.
func TestWALOnSubstituteBase(t *testing.T) {
	for name, x := range map[string]struct {
		base   func(*stories.World)
		proven bool
	}{
		"a snapshot": {func(w *stories.World) {
			withSnapshot(w.Gone("m3"), "base", 70, func(s *cluster.SnapshotFacts) {
				s.DB.Value.ConsistentIndex, s.DB.Value.Term, s.SameHistoryAs = 80, 3, []string{"m1"}
			})
		}, true},
		"a db without its WAL": {func(w *stories.World) { logGone(w, "m3", 80) }, false},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		for _, m := range []string{"m1", "m2"} {
			w.Damaged(m, cluster.DamageDB).Member(m).Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 1}}
		}
		x.base(w)
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "survivor:m1" || c.Loss.None() != x.proven {
			t.Errorf("on %s: chose %s with loss %+v, want survivor:m1 with proven = %t", name, c.ID, c.Loss, x.proven)
		}
		withSnapshot(w, "more", 90000, func(*cluster.SnapshotFacts) {})
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Path != "more" || candidate(w, "survivor:m1").Loss.NoneKnown() {
			t.Errorf("on %s, beside a snapshot with more: chose %s, want that snapshot; the survivor loses %+v", name, c.ID, candidate(w, "survivor:m1").Loss)
		}
	}
}

// The survivor may have been down when the unread snapshot was saved.
func TestSurvivorWaitsForUnreadSnapshot(t *testing.T) {
	packed, unread := unopened(2*time.Hour, "gzip", "gunzip"), unopened(2*time.Hour, "", "")
	for name, x := range map[string]struct {
		w         *stories.World
		act, next string
	}{
		"packed":                 {withSnapshot(lastSurvivor(), "s", 0, packed), diagnose.ActUnpack, "salvor diagnose"},
		"in pieces":              {withSnapshot(lastSurvivor(), "s", 0, unopened(2*time.Hour, cluster.PackedSplit, "cat")), diagnose.ActJoinPieces, "salvor diagnose"},
		"out of time":            {withSnapshot(lastSurvivor(), "s", 0, unread), diagnose.ActReadRest, "salvor diagnose --budget 5m"},
		"beside damaged members": {withSnapshot(logGone(logGone(stories.Serving().Dead("m1", "m2", "m3"), "m2", 9), "m3", 9), "s", 0, packed), diagnose.ActUnpack, "salvor diagnose"},
		"later than its leases":  {withSnapshot(lastSurvivor(), "s", 0, unopened(0, "gzip", "gunzip")), diagnose.ActUnpack, "salvor diagnose"},
		"earlier":                {withSnapshot(lastSurvivor(), "s", 0, unopened(-23*time.Hour+time.Second, "gzip", "gunzip")), diagnose.ActRebuild, "salvor recover"},
		"earlier than one read":  {withSnapshot(withSnapshot(lastSurvivor(), "s", 0, packed), "read", 50, func(s *cluster.SnapshotFacts) { s.Modified = s.Modified.Add(3 * time.Hour) }), diagnose.ActRebuild, "salvor recover"},
		"two WALs prove no loss": {withSnapshot(stories.Serving().Gone("m3").Dead("m1", "m2").Damaged("m2", cluster.DamageDB), "s", 0, packed), diagnose.ActRebuild, "salvor recover"},
	} {
		d := diagnose.Diagnose(x.w.Facts)
		_, chosen := d.Chosen()
		c, waits := d.Waiting()
		if chosen != (x.act == diagnose.ActRebuild) || waits == chosen || !allows(d, x.act) || d.Next != x.next {
			t.Errorf("%s: chosen %v, waits %v, allowed %v, next %q", name, chosen, waits, d.Allowed, d.Next)
		}
		if waits && (!strings.Contains(c.Why.String(), "--source survivor:m1") || allows(d, diagnose.ActRebuild) || strings.Contains(fmt.Sprint(d.Forbidden), "newer writes")) {
			t.Errorf("%s: got %q and forbidden %v, want the survivor named but not advised", name, c.Why, d.Forbidden)
		}
	}
}

// A survivor does not lose to a snapshot with a later lease time and a lower revision.
func TestLeaseTimesRankOnlyBackups(t *testing.T) {
	w := lastSurvivor()
	withSnapshot(w, "later", 50, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, time.Hour) })
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "survivor:m1" || candidate(w, "snapshot:hm1:later").Chosen {
		t.Errorf("chose %s, want survivor:m1", c.ID)
	}
}

func TestWALsWithoutDBExplainUnknownLoss(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageDB).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Kind != selection.FromSnapshot || !strings.Contains(c.Loss.Revisions.Why, "the WALs are intact") {
		t.Errorf("chose %s with loss %+v, want the snapshot with the WALs as the reason", c.ID, c.Loss.Revisions)
	}
}

// logGone removes a member's WAL, and sets its db's index and revision to entry.
func logGone(w *stories.World, name string, entry uint64) *stories.World {
	d := &w.Damaged(name, cluster.DamageWALMissing).Member(name).Disk.Value
	d.Log, d.ClusterID, d.MemberID = cluster.Unknown[cluster.Log]("no log"), cluster.Unknown[cluster.ID]("no log"), cluster.Unknown[cluster.ID]("no log")
	d.DB.Value.ConsistentIndex, d.DB.Value.Revision = entry, int64(entry)
	return w
}

func TestOnlyIntactDBWithoutWALIsChosenUnasked(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageOtherLog).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.IsDefault() || candidate(w, "remains:m1").Revision.Value != 80 {
		t.Errorf("beside a WAL of another history: chose %s, want the source to be named", c.ID)
	}
	w = logGone(logGone(stories.Serving().Gone("m3").Dead("m1", "m2"), "m1", 500), "m2", 600).Damaged("m2", cluster.DamageDBTruncated).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "remains:m1" || candidate(w, "remains:m2").Why.Key != "candidate.remains" {
		t.Errorf("beside a damaged db: chose %s, want remains:m1; the damaged one has the reason %q", c.ID, candidate(w, "remains:m2").Why)
	}
}

// Two intact disks are a quorum, but a db that is ahead of them shows that they were reverted.
func TestDBWithoutWALRevealsRevertedDisks(t *testing.T) {
	for entry, want := range map[uint64]diagnose.Scenario{80: diagnose.Stopped, 500: diagnose.Rewound} {
		w := logGone(stories.Serving().Dead("m1", "m2", "m3"), "m1", entry)
		if d := diagnose.Diagnose(w.Facts); d.Scenario != want || (candidate(w, "remains:m1").ID != "") != (want == diagnose.Rewound) {
			t.Errorf("with a db at %d: got %s with %+v, want %s", entry, d.Scenario, d.Candidates, want)
		}
	}
	for entry, want := range map[uint64]diagnose.Scenario{90: diagnose.MemberLost, 91: diagnose.Rewound} {
		if d := diagnose.Diagnose(logGone(stories.Serving().Dead("m1"), "m1", entry).Facts); d.Scenario != want {
			t.Errorf("with a db at %d beside a quorum at 90: got %s, want %s", entry, d.Scenario, want)
		}
	}
}

// The only WAL has 30 readable entries beyond the db, 11 of them before the damage.
func TestEntriesAfterDamageAreLost(t *testing.T) {
	for db, want := range map[cluster.DamageKind]int64{cluster.DamageTornTail: 80, cluster.DamageDB: 0} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageWAL).Damaged("m1", db)
		log := &w.Member("m1").Disk.Value.Log.Value
		log.RevisionsBeyondDB, log.FromBootstrap = map[bool]int64{false: 30, true: 120}[db == cluster.DamageDB], true
		if c := candidate(w, "survivor:m1"); c.Revision.OK || c.MinRevision != want || c.Loss.Revisions.Why != "the WAL has later entries after the damage" {
			t.Errorf("%s: got %+v, want at least revision %d and an unknown loss", db, c, want)
		}
	}
}

// The advice to rename a db applies only to a file in the data dir of that host's member.
func TestRenamedDBAdvice(t *testing.T) {
	for path, want := range map[string]string{"/d/m1/member/snap/db.bak": "candidate.renamed-db", "/d/m2/member/snap/db.bak": "candidate.needs-name"} {
		w := withSnapshot(allGone(), path, 70, func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerMissing })
		if got := candidate(w, "snapshot:hm1:"+path).Why; got.Key != want {
			t.Errorf("%s: got %q, want %s", path, got, want)
		}
	}
}

// saved sets a snapshot's file time and lease time to the given time ago.
func saved(w *stories.World, ago time.Duration) func(*cluster.SnapshotFacts) {
	return func(s *cluster.SnapshotFacts) { s.Hazards, s.Modified = renewed(w, ago), w.Facts.At.Add(-ago) }
}

// A stray snapshot can beat a survivor, without waiting for an unread one from an earlier history.
func TestStraySnapshotBeatsSurvivor(t *testing.T) {
	w := lastSurvivor()
	withSnapshot(w, "/root/s.db", 5000, func(s *cluster.SnapshotFacts) { saved(w, time.Hour)(s); s.Stray = true })
	withSnapshot(w, "before", 9000, saved(w, 720*time.Hour))
	withSnapshot(w, "long before", 8000, func(s *cluster.SnapshotFacts) {
		s.Trailer, s.Modified = cluster.TrailerUnread, w.Facts.At.Add(-800*time.Hour)
	})
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Path != "/root/s.db" {
		t.Errorf("chose %q, want /root/s.db", c.ID)
	}
}

// The copy's file time is recent, but its lease time is not.
func TestFreshCopyOfOldSnapshotDoesNotHidePackedOne(t *testing.T) {
	for ago, want := range map[time.Duration]string{720 * time.Hour: "scenario.packed", 90 * time.Minute: "scenario.all-lost"} {
		w := withSnapshot(allGone(), "nightly.db.gz", 0, unopened(0, "gzip", "gunzip"))
		withSnapshot(w, "copy.db", 70, func(s *cluster.SnapshotFacts) { s.Hazards, s.Modified = renewed(w, ago), w.Facts.At })
		if got := diagnose.Diagnose(w.Facts).Summary; got.Key != want {
			t.Errorf("data of %s ago: got %s (%s), want %s", ago, got.Key, got, want)
		}
	}
}

func TestLossOfDBWithoutWALUsesWitness(t *testing.T) {
	for seen, want := range map[int64]string{500: "there is no WAL to compare with", 900: "at least 400 revisions"} {
		w := logGone(stories.Serving().Gone("m2", "m3").Dead("m1"), "m1", 500).Witness(seen)
		if got := candidate(w, "remains:m1").Loss.Revisions; got.OK || got.Why != want {
			t.Errorf("witness at revision %d: got %+v, want %q", seen, got, want)
		}
	}
}
