package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// TestLogsWithoutADBPromiseNothingForWhoIsBehindThem: two whole logs would prove that nothing
// is lost, but no db reaches up to them, and the only member with a db was down for long.
func TestLogsWithoutADBPromiseNothingForWhoIsBehindThem(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for _, name := range []string{"m2", "m3"} {
		log := &w.Damaged(name, cluster.DamageDB).M(name).Disk.Value.Log.Value
		log.FirstIndex, log.LastIndex, log.ReachIndex, log.Commit = 500, 900, 900, 900
		w.M(name).Disk.Value.DB = cluster.Unknown[cluster.DB]("damaged")
	}
	c, _ := diagnose.Diagnose(w.Facts).Chosen()
	if c.ID != "survivor:m1" || c.Loss.Proven || c.Loss.NoneKnown() || c.Loss.Doubt == nil || c.Loss.Doubt.Key != "candidate.behind-log" {
		t.Errorf("from %s: %+v", c.ID, c.Loss)
	}
}

// renewed is data of one cluster whose leases were renewed some time ago.
func renewed(w *stories.World, ago time.Duration) cluster.Known[cluster.Hazards] {
	return cluster.Is(cluster.Hazards{System: "uid", Renewed: w.Facts.At.Add(-ago)})
}

// lastSurvivor is a world in which m1 alone has data, of a day ago; it was started again since.
func lastSurvivor() *stories.World {
	w := stories.Serving().Gone("m2", "m3").Dead("m1")
	w.M("m1").Hazards, w.M("m1").Disk.Value.Modified = renewed(w, 24*time.Hour), w.Facts.At
	return w
}

func TestASnapshotComesBeforeASurvivorThatItHasPassed(t *testing.T) {
	type world = *stories.World
	type file = *cluster.SnapshotFacts
	own := candidate(lastSurvivor(), "survivor:m1")
	byWrites := func(index uint64) func(world, file) {
		return func(_ world, s file) {
			s.Hazards, s.OfLogs, s.DB.Value.ConsistentIndex = cluster.Known[cluster.Hazards]{}, []string{"m1"}, index
		}
	}
	for name, x := range map[string]struct {
		change func(world, file)
		first  bool
	}{
		"later by its leases":      {func(world, file) {}, true},
		"of a life before":         {func(w world, s file) { s.Hazards = renewed(w, 48*time.Hour) }, false},
		"within the clocks' error": {func(w world, s file) { s.Hazards = renewed(w, 24*time.Hour-time.Second) }, false},
		"only its file is later":   {func(_ world, s file) { s.Hazards.Value.Renewed = time.Time{} }, false},
		"the survivor has no time": {func(w world, _ file) { w.M("m1").Hazards.Value.Renewed = time.Time{} }, false},
		"of another Kubernetes":    {func(_ world, s file) { s.Hazards.Value.System = "other" }, false},
		"with no more revisions":   {func(_ world, s file) { s.DB.Value.Revision = own.Revision.Value }, false},
		"damaged":                  {func(_ world, s file) { s.Trailer = cluster.TrailerWrong }, false},
		"the survivor is restored": {func(w world, _ file) { w.M("m1").Disk.Value.Log.Value.Restored = 3 }, false},
		"of a rebuild rolled back": {func(_ world, s file) { s.DB.Value.Members[0].ID = 9 }, false},
		"of a term before":         {func(_ world, s file) { s.DB.Value.Term = 2 }, false},
		"of the survivor's term":   {func(_ world, s file) { s.DB.Value.Term = 3 }, true},
		"shared writes, and older": {func(w world, s file) { byWrites(own.LastIndex+1)(w, s); s.Hazards = renewed(w, 48*time.Hour) }, false},
		"it has the log's writes":  {byWrites(own.LastIndex + 1), true},
		"and ends with the log":    {byWrites(own.LastIndex), false},
	} {
		w := lastSurvivor()
		d := diagnose.Diagnose(with(w, "/b/s.db", 5000, func(s file) { s.Hazards = renewed(w, time.Hour); x.change(w, s) }).Facts)
		c, _ := d.Chosen()
		if x.first != (c.Kind == diagnose.FromSnapshot) || x.first != (d.Summary.Key == "scenario.backup-ahead") {
			t.Errorf("%s: from %s: %s", name, c.ID, d.Summary)
		}
		if x.first && (c.Loss.Revisions.OK || c.Why.Key != "candidate.chosen.further" || d.Level.Data != diagnose.D2 || len(d.Candidates) != 2) {
			t.Errorf("%s: %s, %s, loses %+v", name, d.Level, c.Why, c.Loss)
		}
	}
}

func TestABackupComesBeforeASurvivorThatItHasPassed(t *testing.T) {
	type world = *stories.World
	type backup = *cluster.BackupFacts
	for name, x := range map[string]struct {
		change func(world, backup)
		first  bool
	}{
		"later than its leases": {func(world, backup) {}, true},
		"later than its files": {func(w world, _ backup) {
			w.M("m1").Hazards, w.M("m1").Disk.Value.Modified = cluster.Known[cluster.Hazards]{}, w.Facts.At.Add(-2*time.Hour)
		}, true},
		"of a life before":        {func(w world, b backup) { b.Created = w.Facts.At.Add(-48 * time.Hour) }, false},
		"nobody has signed it":    {func(_ world, b backup) { b.Untrusted = true }, false},
		"by a wrong clock":        {func(w world, b backup) { b.Created = w.Facts.At.Add(time.Hour) }, false},
		"salvaged from old data":  {func(_ world, b backup) { b.Salvaged = true }, false},
		"its proof has failed":    {func(_ world, b backup) { b.Failed = true }, false},
		"the end of a longer log": {func(_ world, b backup) { b.LastIndex = 102 }, true},
		"the end of its own log":  {func(_ world, b backup) { b.LastIndex = 101 }, false},
		"in the safe":             {func(_ world, b backup) { b.Here = nil }, false},
		"with no more revisions":  {func(w world, b backup) { b.Revision = candidate(w, "survivor:m1").Revision.Value }, false},
	} {
		w := lastSurvivor()
		b := cluster.BackupFacts{ID: "b", Here: []string{"disk"}, ClusterID: w.M("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-time.Hour), Revision: 5000}
		x.change(w, &b)
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{b})
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != map[bool]string{true: "vault:b", false: "survivor:m1"}[x.first] {
			t.Errorf("%s: from %q", name, c.ID)
		}
	}
}

// TestTheYoungestDataIsChosen: on Tuesday the cluster was put back to Monday, so that what was
// saved later has lower revisions.
func TestTheYoungestDataIsChosen(t *testing.T) {
	const day = 24 * time.Hour
	for name, x := range map[string]struct {
		data          [3]time.Duration // how old tue, wed and thu are by their leases; 0: they have none
		chosen, doubt string
	}{
		"by their leases":          {[3]time.Duration{3 * day, 2 * day, day}, "thu", "candidate.earlier-and-more"},
		"put back twice":           {[3]time.Duration{3 * day, day, 2 * day}, "wed", "candidate.earlier-and-more"},
		"old ones, copied lately":  {[3]time.Duration{day, 3 * day, 2 * day}, "tue", ""},
		"only their files tell it": {[3]time.Duration{}, "tue", "candidate.later-and-less"},
	} {
		w := allGone()
		for i, path := range []string{"tue", "wed", "thu"} {
			with(w, path, []int64{900, 500, 600}[i], func(s *cluster.SnapshotFacts) {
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
			t.Errorf("%s: from %s with the doubt %q, want %s and %q", name, c.Path, doubt, x.chosen, x.doubt)
		}
	}
}

// TestAYoungerBackupWithLessIsNamed: the vault's time is one machine's clock, and decides nothing.
func TestAYoungerBackupWithLessIsNamed(t *testing.T) {
	w := allGone()
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{
		{ID: "wed", Here: []string{"disk"}, Created: w.Facts.At.Add(-time.Hour), Revision: 500},
		{ID: "tue", Here: []string{"disk"}, Created: w.Facts.At.Add(-25 * time.Hour), Revision: 900},
	})
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "vault:tue" || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "--source vault:wed") {
		t.Errorf("from %s, losing %+v", c.ID, c.Loss)
	}
}

// TestOnlyWhatHasPassedComesBeforeSurvivors, and before all of them.
func TestOnlyWhatHasPassedComesBeforeSurvivors(t *testing.T) {
	w := stories.Serving().Gone("m2").Dead("m1", "m3").Damaged("m1", cluster.DamageWAL).Reverted("m3")
	w.M("m1").Hazards = renewed(w, 24*time.Hour)
	with(w, "passed", 5000, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, time.Hour) })
	with(w, "before", 9000, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, 720*time.Hour) })
	var got []string
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		got = append(got, c.ID)
	}
	if want := "snapshot:hm1:passed survivor:m1 survivor:m3 snapshot:hm1:before"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// TestALogOnAMakeshiftDB is chosen where nothing has more, and proven only on a snapshot with its writes.
func TestALogOnAMakeshiftDB(t *testing.T) {
	for name, x := range map[string]struct {
		base   func(*stories.World)
		proven bool
	}{
		"a snapshot": {func(w *stories.World) {
			with(w.Gone("m3"), "base", 70, func(s *cluster.SnapshotFacts) {
				s.DB.Value.ConsistentIndex, s.DB.Value.Term, s.OfLogs = 80, 3, []string{"m1"}
			})
		}, true},
		"a db without its log": {func(w *stories.World) { logGone(w, "m3", 80) }, false},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		for _, m := range []string{"m1", "m2"} {
			w.Damaged(m, cluster.DamageDB).M(m).Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 1}}
		}
		x.base(w)
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "survivor:m1" || c.Loss.None() != x.proven {
			t.Errorf("on %s: from %s, losing %+v", name, c.ID, c.Loss)
		}
		with(w, "more", 90000, func(*cluster.SnapshotFacts) {})
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Path != "more" || candidate(w, "survivor:m1").Loss.NoneKnown() {
			t.Errorf("on %s, beside a snapshot with more: from %s; %+v", name, c.ID, candidate(w, "survivor:m1").Loss)
		}
	}
}

// TestASurvivorWaitsForALaterSnapshot that nobody has read: it may have been down by then.
func TestASurvivorWaitsForALaterSnapshot(t *testing.T) {
	packed, unread := unopened(2*time.Hour, "gzip", "gunzip"), unopened(2*time.Hour, "", "")
	for name, x := range map[string]struct {
		w         *stories.World
		act, next string
	}{
		"packed":                   {with(lastSurvivor(), "s", 0, packed), diagnose.ActUnpack, "salvor diagnose"},
		"in pieces":                {with(lastSurvivor(), "s", 0, unopened(2*time.Hour, cluster.PackedSplit, "cat")), diagnose.ActJoinPieces, "salvor diagnose"},
		"out of time":              {with(lastSurvivor(), "s", 0, unread), diagnose.ActReadRest, "salvor diagnose --budget 5m"},
		"beside damaged members":   {with(logGone(logGone(stories.Serving().Dead("m1", "m2", "m3"), "m2", 9), "m3", 9), "s", 0, packed), diagnose.ActUnpack, "salvor diagnose"},
		"later than its leases":    {with(lastSurvivor(), "s", 0, unopened(0, "gzip", "gunzip")), diagnose.ActUnpack, "salvor diagnose"},
		"earlier":                  {with(lastSurvivor(), "s", 0, unopened(-23*time.Hour+time.Second, "gzip", "gunzip")), diagnose.ActRebuild, "salvor recover"},
		"earlier than one read":    {with(with(lastSurvivor(), "s", 0, packed), "read", 50, func(s *cluster.SnapshotFacts) { s.Modified = s.Modified.Add(3 * time.Hour) }), diagnose.ActRebuild, "salvor recover"},
		"two logs prove the whole": {with(stories.Serving().Gone("m3").Dead("m1", "m2").Damaged("m2", cluster.DamageDB), "s", 0, packed), diagnose.ActRebuild, "salvor recover"},
	} {
		d := diagnose.Diagnose(x.w.Facts)
		_, chosen := d.Chosen()
		c, waits := d.Waiting()
		if chosen != (x.act == diagnose.ActRebuild) || waits == chosen || !allows(d, x.act) || d.Next != x.next {
			t.Errorf("%s: chosen %v, waits %v, allowed %v, next %q", name, chosen, waits, d.Allowed, d.Next)
		}
		if waits && (!strings.Contains(c.Why.String(), "--source survivor:m1") || allows(d, diagnose.ActRebuild) || strings.Contains(fmt.Sprint(d.Forbidden), "newer writes")) {
			t.Errorf("%s: %s; forbidden %v", name, c.Why, d.Forbidden)
		}
	}
}

// TestAgesAreWeighedOnlyBetweenBackups: a survivor is not put aside for what is later and has less.
func TestAgesAreWeighedOnlyBetweenBackups(t *testing.T) {
	w := lastSurvivor()
	with(w, "later", 50, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, time.Hour) })
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "survivor:m1" || candidate(w, "snapshot:hm1:later").Chosen {
		t.Errorf("from %s", c.ID)
	}
}

func TestLogsWithoutAnyDBAreNamedAsWhyTheLossIsUnknown(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageDB).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Kind != diagnose.FromSnapshot || !strings.Contains(c.Loss.Revisions.Why, "the logs are kept") {
		t.Errorf("from %s, losing %+v", c.ID, c.Loss.Revisions)
	}
}

// logGone takes the log from a member, and puts its db at an entry, which is its revision too.
func logGone(w *stories.World, name string, entry uint64) *stories.World {
	d := &w.Damaged(name, cluster.DamageWALMissing).M(name).Disk.Value
	d.Log, d.ClusterID, d.MemberID = cluster.Unknown[cluster.Log]("no log"), cluster.Unknown[cluster.ID]("no log"), cluster.Unknown[cluster.ID]("no log")
	d.DB.Value.ConsistentIndex, d.DB.Value.Revision = entry, int64(entry)
	return w
}

func TestAnIntactDBComesBeforeWhatIsOlder(t *testing.T) {
	type world = *stories.World
	snapshot := func(revision int64, ago time.Duration) func(world) {
		return func(w world) {
			with(w.Gone("m3"), "/b/s.db", revision, func(s *cluster.SnapshotFacts) { s.Hazards = renewed(w, ago) })
		}
	}
	for name, x := range map[string]struct {
		change        func(world)
		chosen, doubt string
	}{
		"a survivor that was down":  {func(world) {}, "remains:m1", "candidate.remains-whole-doubt"},
		"one that was restored":     {func(w world) { w.M("m3").Disk.Value.Log.Value.Restored = 3 }, "survivor:m3", "candidate.behind-aside"},
		"one that it does not list": {func(w world) { w.M("m3").Disk.Value.MemberID.Value = 9 }, "survivor:m3", "candidate.behind-aside"},
		"one of a later term":       {func(w world) { w.M("m3").Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 4, From: 1}} }, "survivor:m3", "candidate.behind-aside"},
		"one that has lived later":  {func(w world) { w.M("m1").Hazards, w.M("m3").Hazards = renewed(w, 720*time.Hour), renewed(w, 0) }, "survivor:m3", "candidate.behind-aside"},
		"another cluster's snapshot": {func(w world) {
			snapshot(499, time.Hour)(w)
			w.M("m1").Hazards = cluster.Is(cluster.Hazards{System: "other"})
		}, "snapshot:hm1:/b/s.db", "candidate.behind-aside"},
		"a later backup with less": {func(w world) {
			w.Gone("m3").M("m1").Disk.Value.Modified = w.Facts.At.Add(-time.Hour)
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Here: []string{"disk"}, Created: w.Facts.At, Revision: 499}})
		}, "vault:b", "candidate.behind-aside"},
		"a vault that is silent": {func(w world) { w.Facts.Backups = cluster.Unknown[[]cluster.BackupFacts]("no route") }, "remains:m1", "candidate.vault-silent"},
		"an older snapshot":      {snapshot(499, time.Hour), "remains:m1", "candidate.remains-whole-doubt"},
		"a snapshot of as much":  {snapshot(500, time.Hour), "snapshot:hm1:/b/s.db", ""},
		"a later one with less":  {snapshot(499, -time.Hour), "snapshot:hm1:/b/s.db", "candidate.behind-aside"},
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
			t.Errorf("beside %s: from %s with the doubt %q, losing %v", name, c.ID, doubt, c.Loss.Revisions)
		}
		if c.Kind == diagnose.FromPages && (d.Level.Data != diagnose.D1 || !allows(d, diagnose.ActRebuild) || !forbids(d, diagnose.ActRestore)) {
			t.Errorf("beside %s: %s, allowed %v", name, d.Level, d.Allowed)
		}
	}
}

func TestOnlyAnIntactDBWithoutALogIsPreferred(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageOtherLog).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Kind != diagnose.FromSnapshot || candidate(w, "remains:m1").Revision.Value != 80 {
		t.Errorf("beside the log of another life: from %s", c.ID)
	}
	w = logGone(logGone(stories.Serving().Gone("m3").Dead("m1", "m2"), "m1", 500), "m2", 600).Damaged("m2", cluster.DamageDBTruncated).Snapshot(70)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "remains:m1" || candidate(w, "remains:m2").Why.Key != "candidate.remains" {
		t.Errorf("beside a damaged db: from %s, and of that one it says %s", c.ID, candidate(w, "remains:m2").Why)
	}
}

// TestADBWithoutItsLogTellsOfDisksPutBack: two sound disks are a quorum, but not one that has it all.
func TestADBWithoutItsLogTellsOfDisksPutBack(t *testing.T) {
	for entry, want := range map[uint64]diagnose.Scenario{80: diagnose.Stopped, 500: diagnose.Rewound} {
		w := logGone(stories.Serving().Dead("m1", "m2", "m3"), "m1", entry)
		if d := diagnose.Diagnose(w.Facts); d.Scenario != want || (candidate(w, "remains:m1").ID != "") != (want == diagnose.Rewound) {
			t.Errorf("with a db at %d: %s, %+v", entry, d.Scenario, d.Candidates)
		}
	}
	for entry, want := range map[uint64]diagnose.Scenario{90: diagnose.MemberLost, 91: diagnose.Rewound} {
		if d := diagnose.Diagnose(logGone(stories.Serving().Dead("m1"), "m1", entry).Facts); d.Scenario != want {
			t.Errorf("with a db at %d beside a quorum at 90: %s", entry, d.Scenario)
		}
	}
}

// TestEntriesBehindDamageAreLost: 30 entries of the only log can be read, 11 of them before the damage.
func TestEntriesBehindDamageAreLost(t *testing.T) {
	for db, want := range map[cluster.DamageKind]int64{cluster.DamageTornTail: 91, cluster.DamageDB: 102} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageWAL).Damaged("m1", db)
		log := &w.M("m1").Disk.Value.Log.Value
		log.RevisionsBeyondDB, log.FromBirth = map[bool]int64{false: 30, true: 120}[db == cluster.DamageDB], true
		if c := candidate(w, "survivor:m1"); c.Revision.Value != want || c.Loss.Revisions.Value != 19 {
			t.Errorf("%s: to revision %d, want %d; it loses %+v, want 19", db, c.Revision.Value, want, c.Loss.Revisions)
		}
	}
}

// TestADBBesideAMembersOwnIsToldItsName, on that member's machine only.
func TestADBBesideAMembersOwnIsToldItsName(t *testing.T) {
	for path, want := range map[string]string{"/d/m1/member/snap/db.bak": "candidate.renamed-db", "/d/m2/member/snap/db.bak": "candidate.no-trailer"} {
		w := with(allGone(), path, 70, func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerMissing })
		if got := candidate(w, "snapshot:hm1:"+path).Why; got.Key != want {
			t.Errorf("%s: %s", path, got)
		}
	}
}

// TestWhatIsFetchedOfABackupThatHasPassedComesFirst too, and no other file by that.
func TestWhatIsFetchedOfABackupThatHasPassedComesFirst(t *testing.T) {
	for _, sum := range []string{"abc", ""} {
		w := with(lastSurvivor(), "fetched", 5000, func(s *cluster.SnapshotFacts) { s.SHA256 = sum })
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", SHA256: sum, Here: []string{"disk"}, Revision: 5000,
			ClusterID: w.M("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-time.Hour)}})
		all := diagnose.Diagnose(w.Facts).Candidates
		at := func(id string) int {
			return slices.IndexFunc(all, func(c diagnose.Candidate) bool { return c.ID == id })
		}
		if at("snapshot:hm1:fetched") < at("survivor:m1") != (sum != "") {
			t.Errorf("digest %q: %v", sum, all)
		}
	}
}

// saved is a snapshot whose file and leases are of some time ago.
func saved(w *stories.World, ago time.Duration) func(*cluster.SnapshotFacts) {
	return func(s *cluster.SnapshotFacts) { s.Hazards, s.Modified = renewed(w, ago), w.Facts.At.Add(-ago) }
}

// TestLogsOnASnapshotGiveWayToNothingOlder, however high its revision.
func TestLogsOnASnapshotGiveWayToNothingOlder(t *testing.T) {
	type world = *stories.World
	higher := func(ago time.Duration, change func(*cluster.SnapshotFacts)) func(world) {
		return func(w world) {
			with(w, "higher", 90000, func(s *cluster.SnapshotFacts) { saved(w, ago)(s); change(s) })
		}
	}
	backup := func(ago time.Duration) func(world) {
		return func(w world) {
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Here: []string{"disk"}, ClusterID: w.M("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-ago), Revision: 90000}})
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
			w.Damaged(m, cluster.DamageDB).M(m).Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 1}}
		}
		x.beside(with(w, "base", 70, func(s *cluster.SnapshotFacts) {
			saved(w, time.Hour)(s)
			s.DB.Value.ConsistentIndex, s.DB.Value.Term, s.OfLogs = 80, 3, []string{"m1"}
		}))
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != x.chosen {
			t.Errorf("beside %s: from %s", name, c.ID)
		}
	}
}

// TestWhatCameAfterTheYoungestLeases: on Tuesday the cluster was put back; nobody has read Thursday's leases.
func TestWhatCameAfterTheYoungestLeases(t *testing.T) {
	const day = 24 * time.Hour
	backup := func(revision int64, ago time.Duration) func(*stories.World) {
		return func(w *stories.World) {
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "thu", Here: []string{"disk"}, Created: w.Facts.At.Add(-ago), Revision: revision}})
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
		"a file":                  {func(w *stories.World) { with(w, "thu", 800, func(*cluster.SnapshotFacts) {}) }, "snapshot:hm1:wed", "candidate.later-undated"},
	} {
		w := allGone()
		x.thu(with(with(w, "tue", 900, saved(w, 3*day)), "wed", 500, saved(w, 2*day)))
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != x.chosen || c.Loss.Doubt.Key != x.doubt {
			t.Errorf("%s: from %s: %s", name, c.ID, c.Loss.Doubt)
		}
	}
}

// TestASnapshotPassesFromAnyPlace, and does not wait for an earlier life that no budget would read.
func TestASnapshotPassesFromAnyPlace(t *testing.T) {
	w := lastSurvivor()
	with(w, "/root/s.db", 5000, func(s *cluster.SnapshotFacts) { saved(w, time.Hour)(s); s.Stray = true })
	with(w, "before", 9000, saved(w, 720*time.Hour))
	with(w, "long before", 8000, func(s *cluster.SnapshotFacts) {
		s.Trailer, s.Modified = cluster.TrailerUnread, w.Facts.At.Add(-800*time.Hour)
	})
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Path != "/root/s.db" {
		t.Errorf("from %q", c.ID)
	}
}

// TestAFreshCopyOfAnOldSnapshotHidesNoPackedOne: its file is of tonight, its leases are not.
func TestAFreshCopyOfAnOldSnapshotHidesNoPackedOne(t *testing.T) {
	for ago, want := range map[time.Duration]string{720 * time.Hour: "scenario.packed", 90 * time.Minute: "scenario.all-lost"} {
		w := with(allGone(), "nightly.db.gz", 0, unopened(0, "gzip", "gunzip"))
		with(w, "copy.db", 70, func(s *cluster.SnapshotFacts) { s.Hazards, s.Modified = renewed(w, ago), w.Facts.At })
		if got := diagnose.Diagnose(w.Facts).Summary; got.Key != want {
			t.Errorf("data of %s ago: %s: %s", ago, got.Key, got)
		}
	}
}

func TestADBWithoutItsLogLacksWhatAWitnessSaw(t *testing.T) {
	for seen, want := range map[int64]string{500: "no log tells", 900: "400 revisions at least"} {
		w := logGone(stories.Serving().Gone("m2", "m3").Dead("m1"), "m1", 500).Witness(seen)
		if got := candidate(w, "remains:m1").Loss.Revisions; got.OK || got.Why != want {
			t.Errorf("a witness of %d: %+v", seen, got)
		}
	}
}
