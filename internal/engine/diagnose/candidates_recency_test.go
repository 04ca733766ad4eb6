package diagnose_test

import (
	"fmt"
	"slices"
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

func TestNewerSnapshotBeatsSurvivor(t *testing.T) {
	type world = *stories.World
	type file = *cluster.SnapshotFacts
	own := candidate(lastSurvivor(), "survivor:m1")
	byWrites := func(index uint64) func(world, file) {
		return func(_ world, s file) {
			s.Hazards, s.SameHistoryAs, s.DB.Value.ConsistentIndex = cluster.Known[cluster.Hazards]{}, []string{"m1"}, index
		}
	}
	for name, x := range map[string]struct {
		change func(world, file)
		first  bool
	}{
		"later lease time":                   {func(world, file) {}, true},
		"from an earlier history":            {func(w world, s file) { s.Hazards = renewed(w, 48*time.Hour) }, false},
		"within the clock skew":              {func(w world, s file) { s.Hazards = renewed(w, 24*time.Hour-time.Second) }, false},
		"only its file is later":             {func(_ world, s file) { s.Hazards.Value.Renewed = time.Time{} }, false},
		"the survivor has no time":           {func(w world, _ file) { w.Member("m1").Hazards.Value.Renewed = time.Time{} }, false},
		"from another cluster":               {func(_ world, s file) { s.Hazards.Value.System = "other" }, false},
		"with no more revisions":             {func(_ world, s file) { s.DB.Value.Revision = own.Revision.Value }, false},
		"damaged":                            {func(_ world, s file) { s.Trailer = cluster.TrailerWrong }, false},
		"the survivor is restored":           {func(w world, _ file) { w.Member("m1").Disk.Value.Log.Value.Restored = 3 }, false},
		"from a rolled back rebuild":         {func(_ world, s file) { s.DB.Value.Members[0].ID = 9 }, false},
		"from an earlier term":               {func(_ world, s file) { s.DB.Value.Term = 2 }, false},
		"from the survivor's term":           {func(_ world, s file) { s.DB.Value.Term = 3 }, true},
		"shared writes, and older":           {func(w world, s file) { byWrites(own.LastIndex+1)(w, s); s.Hazards = renewed(w, 48*time.Hour) }, false},
		"shared writes, and past the WAL":    {byWrites(own.LastIndex + 1), true},
		"shared writes, up to the WAL's end": {byWrites(own.LastIndex), false},
	} {
		w := lastSurvivor()
		d := diagnose.Diagnose(withSnapshot(w, "/b/s.db", 5000, func(s file) { s.Hazards = renewed(w, time.Hour); x.change(w, s) }).Facts)
		c, _ := d.Chosen()
		if x.first != (c.Kind == selection.FromSnapshot) || x.first != (d.Summary.Key == "scenario.backup-ahead") {
			t.Errorf("%s: chose %s (%s), want the snapshot = %t", name, c.ID, d.Summary, x.first)
		}
		if x.first && (c.Loss.Revisions.OK || c.Why.Key != "candidate.chosen.further" || d.Level.Data != diagnose.D2 || len(d.Candidates) != 2) {
			t.Errorf("%s: got %s, %q and loss %+v, want D2 with an unknown loss", name, d.Level, c.Why, c.Loss)
		}
	}
}

func TestNewerBackupBeatsSurvivor(t *testing.T) {
	type world = *stories.World
	type backup = *cluster.BackupFacts
	for name, x := range map[string]struct {
		change func(world, backup)
		first  bool
	}{
		"later than its leases": {func(world, backup) {}, true},
		"later than its files": {func(w world, _ backup) {
			w.Member("m1").Hazards, w.Member("m1").Disk.Value.Modified = cluster.Known[cluster.Hazards]{}, w.Facts.At.Add(-2*time.Hour)
		}, true},
		"from an earlier history":     {func(w world, b backup) { b.Created = w.Facts.At.Add(-48 * time.Hour) }, false},
		"untrusted":                   {func(_ world, b backup) { b.Untrusted = true }, false},
		"dated in the future":         {func(w world, b backup) { b.Created = w.Facts.At.Add(time.Hour) }, false},
		"salvaged from old data":      {func(_ world, b backup) { b.Salvaged = true }, false},
		"failed its test restore":     {func(_ world, b backup) { b.Failed = true }, false},
		"a longer shipped log":        {func(_ world, b backup) { b.LastIndex = 102 }, true},
		"an equally long shipped log": {func(_ world, b backup) { b.LastIndex = 101 }, false},
		"on offline media":            {func(_ world, b backup) { b.OnlineTargets = nil }, false},
		"with no more revisions":      {func(w world, b backup) { b.Revision = candidate(w, "survivor:m1").Revision.Value }, false},
	} {
		w := lastSurvivor()
		b := cluster.BackupFacts{ID: "b", OnlineTargets: []string{"disk"}, ClusterID: w.Member("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-time.Hour), Revision: 5000}
		x.change(w, &b)
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{b})
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != map[bool]string{true: "vault:b", false: "survivor:m1"}[x.first] {
			t.Errorf("%s: chose %q, want the backup = %t", name, c.ID, x.first)
		}
	}
}

// On Tuesday the cluster was restored to Monday's state, so later snapshots have lower revisions.
func TestMostRecentDataIsChosen(t *testing.T) {
	const day = 24 * time.Hour
	for name, x := range map[string]struct {
		data          [3]time.Duration // the lease age of tue, wed and thu; 0 if they have no leases
		chosen, doubt string
	}{
		"by their leases":           {[3]time.Duration{3 * day, 2 * day, day}, "thu", "candidate.earlier-and-more"},
		"restored twice":            {[3]time.Duration{3 * day, day, 2 * day}, "wed", "candidate.earlier-and-more"},
		"old ones, copied recently": {[3]time.Duration{day, 3 * day, 2 * day}, "tue", ""},
		"only file times are known": {[3]time.Duration{}, "tue", "candidate.later-and-less"},
	} {
		w := allGone()
		for i, path := range []string{"tue", "wed", "thu"} {
			withSnapshot(w, path, []int64{900, 500, 600}[i], func(s *cluster.SnapshotFacts) {
				if s.Modified = w.Facts.At.Add(time.Duration(i-3) * day); x.data[i] > 0 {
					s.Hazards = renewed(w, x.data[i])
				}
			})
		}
		c, _ := diagnose.Diagnose(w.Facts).Chosen()
		doubt := ""
		if c.Loss.Doubt != nil {
			doubt = c.Loss.Doubt.Key
		}
		if c.Path != x.chosen || doubt != x.doubt {
			t.Errorf("%s: chose %s with the doubt %q, want %s and %q", name, c.Path, doubt, x.chosen, x.doubt)
		}
	}
}

// The vault's time comes from one host's clock, so it does not change the choice.
func TestLaterBackupWithLowerRevisionIsMentioned(t *testing.T) {
	w := allGone()
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{
		{ID: "wed", OnlineTargets: []string{"disk"}, Created: w.Facts.At.Add(-time.Hour), Revision: 500},
		{ID: "tue", OnlineTargets: []string{"disk"}, Created: w.Facts.At.Add(-25 * time.Hour), Revision: 900},
	})
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "vault:tue" || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "--source vault:wed") {
		t.Errorf("chose %s with loss %+v, want vault:tue with a doubt that names vault:wed", c.ID, c.Loss)
	}
}

// Only a snapshot that is newer than the best survivor ranks above the survivors, and above all of them.
func TestOnlyNewerSnapshotsRankAboveSurvivors(t *testing.T) {
	w := stories.Serving().Gone("m2").Dead("m1", "m3").Damaged("m1", cluster.DamageWAL).Reverted("m3")
	w.Member("m1").Hazards = renewed(w, 24*time.Hour)
	withSnapshot(w, "passed", 5000, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, time.Hour) })
	withSnapshot(w, "before", 9000, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, 720*time.Hour) })
	var got []string
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		got = append(got, c.ID)
	}
	if want := "snapshot:hm1:passed survivor:m1 survivor:m3 snapshot:hm1:before"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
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

func TestIntactDBBeatsOlderSources(t *testing.T) {
	type world = *stories.World
	snapshot := func(revision int64, ago time.Duration) func(world) {
		return func(w world) {
			withSnapshot(w.Gone("m3"), "/b/s.db", revision, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, ago) })
		}
	}
	for name, x := range map[string]struct {
		change        func(world)
		chosen, doubt string
	}{
		"a survivor that was down":  {func(world) {}, "remains:m1", "candidate.remains-whole-doubt"},
		"one that was restored":     {func(w world) { w.Member("m3").Disk.Value.Log.Value.Restored = 3 }, "survivor:m3", "candidate.behind-aside"},
		"one that it does not list": {func(w world) { w.Member("m3").Disk.Value.MemberID.Value = 9 }, "survivor:m3", "candidate.behind-aside"},
		"one of a later term":       {func(w world) { w.Member("m3").Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 4, From: 1}} }, "survivor:m3", "candidate.behind-aside"},
		"one with a later lease time": {func(w world) {
			w.Member("m1").Hazards, w.Member("m3").Hazards = renewed(w, 720*time.Hour), renewed(w, 0)
		}, "survivor:m3", "candidate.behind-aside"},
		"another cluster's snapshot": {func(w world) {
			snapshot(499, time.Hour)(w)
			w.Member("m1").Hazards = cluster.Is(cluster.Hazards{System: "other"})
		}, "snapshot:hm1:/b/s.db", "candidate.behind-aside"},
		"a later backup with less": {func(w world) {
			w.Gone("m3").Member("m1").Disk.Value.Modified = w.Facts.At.Add(-time.Hour)
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", OnlineTargets: []string{"disk"}, Created: w.Facts.At, Revision: 499}})
		}, "vault:b", "candidate.behind-aside"},
		"an unreachable vault":              {func(w world) { w.Facts.Backups = cluster.Unknown[[]cluster.BackupFacts]("no route") }, "remains:m1", "candidate.vault-silent"},
		"an older snapshot":                 {snapshot(499, time.Hour), "remains:m1", "candidate.remains-whole-doubt"},
		"a snapshot with the same revision": {snapshot(500, time.Hour), "snapshot:hm1:/b/s.db", ""},
		"a later one with less":             {snapshot(499, -time.Hour), "snapshot:hm1:/b/s.db", "candidate.behind-aside"},
	} {
		w := logGone(stories.Serving().Gone("m2").Dead("m1", "m3"), "m1", 500)
		x.change(w)
		d := diagnose.Diagnose(w.Facts)
		c, _ := d.Chosen()
		doubt := ""
		if c.Loss.Doubt != nil {
			doubt = c.Loss.Doubt.Key
		}
		if c.ID != x.chosen || doubt != x.doubt || c.Loss.NoneKnown() {
			t.Errorf("beside %s: chose %s with doubt %q and loss %v, want %s with %q", name, c.ID, doubt, c.Loss.Revisions, x.chosen, x.doubt)
		}
		if c.Kind == selection.FromPages && (d.Level.Data != diagnose.D1 || !allows(d, diagnose.ActRebuild) || !forbids(d, diagnose.ActRestore)) {
			t.Errorf("beside %s: got %s with allowed %v, want D1 and a rebuild", name, d.Level, d.Allowed)
		}
	}
}

func TestOnlyIntactDBWithoutWALIsPreferred(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageOtherLog).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Kind != selection.FromSnapshot || candidate(w, "remains:m1").Revision.Value != 80 {
		t.Errorf("beside a WAL of another history: chose %s, want the snapshot", c.ID)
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
	for db, want := range map[cluster.DamageKind]int64{cluster.DamageTornTail: 91, cluster.DamageDB: 102} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageWAL).Damaged("m1", db)
		log := &w.Member("m1").Disk.Value.Log.Value
		log.RevisionsBeyondDB, log.FromBootstrap = map[bool]int64{false: 30, true: 120}[db == cluster.DamageDB], true
		if c := candidate(w, "survivor:m1"); c.Revision.Value != want || c.Loss.Revisions.Why != "a WAL has up to 19 later revisions" {
			t.Errorf("%s: to revision %d, want %d; it loses %+v, want up to 19", db, c.Revision.Value, want, c.Loss.Revisions)
		}
	}
}

// The advice to rename a db applies only to a file in the data dir of that host's member.
func TestRenamedDBAdvice(t *testing.T) {
	for path, want := range map[string]string{"/d/m1/member/snap/db.bak": "candidate.renamed-db", "/d/m2/member/snap/db.bak": "candidate.no-trailer"} {
		w := withSnapshot(allGone(), path, 70, func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerMissing })
		if got := candidate(w, "snapshot:hm1:"+path).Why; got.Key != want {
			t.Errorf("%s: got %q, want %s", path, got, want)
		}
	}
}

// A file that was fetched from a newer backup also ranks first, but only if its digest matches.
func TestFileFetchedFromNewerBackupRanksFirst(t *testing.T) {
	for _, sum := range []string{"abc", ""} {
		w := withSnapshot(lastSurvivor(), "fetched", 5000, func(s *cluster.SnapshotFacts) { s.SHA256 = sum })
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", SHA256: sum, OnlineTargets: []string{"disk"}, Revision: 5000,
			ClusterID: w.Member("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-time.Hour)}})
		all := diagnose.Diagnose(w.Facts).Candidates
		at := func(id string) int {
			return slices.IndexFunc(all, func(c selection.Candidate) bool { return c.ID == id })
		}
		if at("snapshot:hm1:fetched") < at("survivor:m1") != (sum != "") {
			t.Errorf("digest %q: got order %v, want the file first only with a matching digest", sum, all)
		}
	}
}

// saved sets a snapshot's file time and lease time to the given time ago.
func saved(w *stories.World, ago time.Duration) func(*cluster.SnapshotFacts) {
	return func(s *cluster.SnapshotFacts) { s.Hazards, s.Modified = renewed(w, ago), w.Facts.At.Add(-ago) }
}

// A WAL that is replayed on a snapshot does not lose to older data, however high its revision.
func TestWALOnSnapshotBeatsOlderData(t *testing.T) {
	type world = *stories.World
	higher := func(ago time.Duration, change func(*cluster.SnapshotFacts)) func(world) {
		return func(w world) {
			withSnapshot(w, "higher", 90000, func(s *cluster.SnapshotFacts) { saved(w, ago)(s); change(s) })
		}
	}
	backup := func(ago time.Duration) func(world) {
		return func(w world) {
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", OnlineTargets: []string{"disk"}, ClusterID: w.Member("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-ago), Revision: 90000}})
		}
	}
	for name, x := range map[string]struct {
		beside func(world)
		chosen string
	}{
		"last year's snapshot": {higher(9000*time.Hour, func(*cluster.SnapshotFacts) {}), "survivor:m1"},
		"another Kubernetes'":  {higher(time.Minute, func(s *cluster.SnapshotFacts) { s.Hazards.Value.System = "other" }), "survivor:m1"},
		"other members'":       {higher(time.Minute, func(s *cluster.SnapshotFacts) { s.DB.Value.Members[0].ID = 9 }), "survivor:m1"},
		"a later one":          {higher(time.Minute, func(*cluster.SnapshotFacts) {}), "snapshot:hm1:higher"},
		"last year's backup":   {backup(9000 * time.Hour), "survivor:m1"},
		"a later backup":       {backup(time.Minute), "vault:b"},
	} {
		w := stories.Serving().Dead("m1", "m2").Gone("m3")
		for _, m := range []string{"m1", "m2"} {
			w.Damaged(m, cluster.DamageDB).Member(m).Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 1}}
		}
		x.beside(withSnapshot(w, "base", 70, func(s *cluster.SnapshotFacts) {
			saved(w, time.Hour)(s)
			s.DB.Value.ConsistentIndex, s.DB.Value.Term, s.SameHistoryAs = 80, 3, []string{"m1"}
		}))
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != x.chosen {
			t.Errorf("beside %s: chose %s, want %s", name, c.ID, x.chosen)
		}
	}
}

// The cluster was restored on Tuesday, and the lease time of Thursday's backup is unknown.
func TestBackupAfterLatestLeaseTime(t *testing.T) {
	const day = 24 * time.Hour
	backup := func(revision int64, ago time.Duration) func(*stories.World) {
		return func(w *stories.World) {
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "thu", OnlineTargets: []string{"disk"}, Created: w.Facts.At.Add(-ago), Revision: revision}})
		}
	}
	for name, x := range map[string]struct {
		thu           func(*stories.World)
		chosen, doubt string
	}{
		"a backup with more":      {backup(800, day), "vault:thu", "candidate.earlier-and-more"},
		"one with less":           {backup(400, day), "snapshot:hm1:wed", "candidate.later-and-less"},
		"one with as much":        {backup(500, day), "snapshot:hm1:wed", "candidate.later-undated"},
		"one from before Tuesday": {backup(800, 4*day), "snapshot:hm1:wed", "candidate.earlier-and-more"},
		"a file":                  {func(w *stories.World) { withSnapshot(w, "thu", 800, func(*cluster.SnapshotFacts) {}) }, "snapshot:hm1:wed", "candidate.later-undated"},
	} {
		w := allGone()
		x.thu(withSnapshot(withSnapshot(w, "tue", 900, saved(w, 3*day)), "wed", 500, saved(w, 2*day)))
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != x.chosen || c.Loss.Doubt.Key != x.doubt {
			t.Errorf("%s: chose %s with doubt %q, want %s with %s", name, c.ID, c.Loss.Doubt, x.chosen, x.doubt)
		}
	}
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
