package selection

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// withLog returns a running member whose WAL has a request at each of the indexes, and ends with the last.
func withLog(hasQuorum bool, indexes ...uint64) view.Member {
	m, last := answeringWith(1, "uid", hasQuorum), indexes[len(indexes)-1]
	log := cluster.Log{LastTerm: 2, LastIndex: last, Commit: last}
	for _, i := range indexes {
		log.Samples = append(log.Samples, cluster.RequestSample{Index: i, Sum: 7})
	}
	m.Facts.Disk = cluster.Is(cluster.DataDir{State: cluster.DirData, ClusterID: cluster.Is[cluster.ID](1), Log: cluster.Is(log)})
	return m
}

func TestMemberWithoutALeaderServesWithTheQuorumOnlyWhileItReplicates(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*sources, *source)
		want   bool
	}{
		"it has the quorum's last request": {func(*sources, *source) {}, true},
		"it is behind":                     {func(_ *sources, x *source) { x.wal = withLog(false, 10) }, false},
		"it is stopped": {func(_ *sources, x *source) {
			x.wal.Facts.Live, x.wal.Facts.Process.Value.Running = cluster.Unknown[cluster.LiveMember]("refused"), false
		}, false},
	} {
		s := &sources{v: view.Cluster{Lineage: cluster.Is[cluster.ID](1)}}
		inner, outer := &source{wal: withLog(false, 10, 20)}, &source{wal: withLog(true, 10, 20)}
		if c.change(s, inner); s.serveTogether(inner, outer) != c.want {
			t.Errorf("%s: got %v", name, !c.want)
		}
	}
}

func TestOneWALMayConfirmTheOtherInEitherDirection(t *testing.T) {
	short, long, other := withLog(false, 10), withLog(false, 10, 20), withLog(false, 15)
	if !shareRequests(short, long) || !shareRequests(long, short) || shareRequests(short, other) {
		t.Error("want only a WAL and its continuation to share requests")
	}
}

func TestDamagedDataPrecedesOnlyWhatFitsAfterIt(t *testing.T) {
	later := &source{data: choice.Copy{Term: 2, Index: 20}}
	for name, c := range map[string]struct {
		index  uint64
		damage []cluster.Damage
		want   bool
	}{
		"an earlier entry": {10, nil, true},
		"a later entry":    {30, nil, false},
		"another db's WAL": {10, []cluster.Damage{{Kind: cluster.DamageOtherLog}}, false},
	} {
		earlier := &source{Candidate: Candidate{Integrity: Unusable}, data: choice.Copy{Term: 2, Index: c.index}}
		earlier.wal.Facts.Disk = cluster.Is(cluster.DataDir{Damage: c.damage})
		if got := new(sources).mayFollow(later, earlier); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// Without a restore that Salvor knows of, a backup of another etcd cluster may have writes that the members lack.
func TestMembersFollowABackupOfAnotherEtcdOnceTheyHaveItsRevision(t *testing.T) {
	s := &sources{v: view.Cluster{Lineage: cluster.Is[cluster.ID](1)}}
	for name, c := range map[string]struct {
		revision    int64
		exact, want bool
	}{
		"a lower revision": {99, true, true}, "the same": {100, true, true}, "a higher one": {101, true, false}, "an unknown one": {99, false, false},
	} {
		members := &source{Candidate: Candidate{Kind: FromQuorum}, data: choice.Copy{Revision: 100}}
		backup := &source{Candidate: Candidate{Kind: FromVault}, data: choice.Copy{Cluster: "uid", Revision: c.revision, Exact: c.exact},
			vault: []*cluster.BackupFacts{{ClusterID: "2"}}}
		if got := s.mayFollow(members, backup); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestBorrowedDBGivesAnExactRevisionOnlyAtTheEndOfTheWAL(t *testing.T) {
	lender := view.Member{Config: cluster.Member{Name: "m2"}}
	lender.Facts.Disk = cluster.Is(cluster.DataDir{DB: cluster.Is(cluster.DB{Revision: 40, ConsistentIndex: 50})})
	for lastIndex, want := range map[uint64]bool{50: true, 51: false} {
		revision, exact := revisionOf(view.Cluster{Members: []view.Member{lender}}, Candidate{Member: "m1", DB: "m2", LastIndex: lastIndex})
		if revision != 40 || exact != want {
			t.Errorf("a WAL that ends at %d: got %d, exact: %v; want 40, %v", lastIndex, revision, exact, want)
		}
	}
}

func TestNewestBackupOfAnotherClusterIsRemembered(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	v := view.Cluster{Quorum: 1}
	v.Facts.Backups = cluster.Is([]cluster.BackupFacts{
		{ID: "foreign", Foreign: true, Created: now}, {ID: "older", Foreign: true, Created: now.Add(-time.Hour)}, {ID: "own", Created: now.Add(time.Hour)},
	})
	if got := newEvidence(&sources{v: v}, decision{}).newestForeign.ID; got != "foreign" {
		t.Errorf("got %q", got)
	}
}

func TestDBContradictsAWALOnlyIfTheirTermsAreComparable(t *testing.T) {
	setup := func(s *scene) { s.x.db.Term = 3 }
	checkVariants(t, setup, func(s *scene) bool { return s.dbContradictsWAL(s.x, s.y) }, map[bool]variants{
		true: {
			"another term at a committed index":      unchanged,
			"another term at the last committed one": func(s *scene) { s.x.db = appliedUpTo(5, 20) },
			"a term that the WAL never reached":      func(s *scene) { s.x.db.Term, walOf(s.y).Terms = 5, nil },
			"an earlier term at a later index":       func(s *scene) { s.x.db, walOf(s.y).FromBootstrap = appliedUpTo(3, 40), true },
		},
		false: {
			"the same term":                   func(s *scene) { s.x.db.Term = 4 },
			"an unread WAL":                   func(s *scene) { dirOf(s.y).Log.OK = false },
			"a db of other members":           func(s *scene) { s.x.db.Members[0].ID = 8 },
			"an unknown member ID":            func(s *scene) { dirOf(s.y).MemberID.OK = false },
			"a restored WAL":                  func(s *scene) { walOf(s.y).Restored = 1 },
			"a db without a term":             func(s *scene) { s.x.db.Term = 0 },
			"an uncommitted index":            func(s *scene) { s.x.db = appliedUpTo(5, 21) },
			"a WAL that omits its terms":      func(s *scene) { s.x.db.Term, walOf(s.y).Terms = 4, nil },
			"a WAL that may follow a restore": func(s *scene) { s.x.db = appliedUpTo(3, 40) },
			"the same term at a later index":  func(s *scene) { s.x.db, walOf(s.y).FromBootstrap = appliedUpTo(4, 40), true },
		},
	})
}

func TestDBContradictsTheMismatchedWALBesideIt(t *testing.T) {
	setup := func(s *scene) {
		s.x.Kind, s.x.Member = FromPages, "m1"
		addDamage(s.y, cluster.DamageOtherLog)
	}
	checkVariants(t, setup, func(s *scene) bool { return s.dbContradictsWAL(s.x, s.y) }, map[bool]variants{
		true: {
			"its own WAL": unchanged,
		},
		false: {
			"another member's WAL": func(s *scene) { s.x.Member = "m2" },
			"a snapshot":           func(s *scene) { s.x.Kind = FromSnapshot },
			"a matching WAL":       func(s *scene) { dirOf(s.y).Damage = nil },
		},
	})
}

func TestBackupSharesIndexesOnlyWithItsOwnEtcdCluster(t *testing.T) {
	setup := func(s *scene) { setBackup(s.x, cluster.BackupFacts{ClusterID: cluster.ID(1).String()}) }
	checkVariants(t, setup, func(s *scene) bool { return s.sharesIndexes(s.x, s.y) }, map[bool]variants{
		true: {
			"the same cluster ID": unchanged,
		},
		false: {
			"another cluster ID": func(s *scene) { s.x.vault[0].ClusterID = "2" },
			"an unknown one":     func(s *scene) { dirOf(s.y).ClusterID.OK, s.x.vault[0].ClusterID = false, cluster.ID(0).String() },
			"untrusted":          func(s *scene) { s.x.vault[0].Untrusted = true },
			"superseded":         func(s *scene) { s.x.vault[0].Superseded = true },
			"an unread WAL":      func(s *scene) { dirOf(s.y).Log.OK = false },
		},
	})
}

func TestWALContainsAnotherIfItLacksOnlyUncommittedEntries(t *testing.T) {
	setup := func(s *scene) {
		s.x.Kind, s.x.wal = FromSurvivor, stoppedMember("m2")
		walOf(s.y).LastIndex = 25 // x ends at 30, and has committed 20
	}
	checkVariants(t, setup, func(s *scene) bool { return s.relateWALs(s.x, s.y).Proven() }, map[bool]variants{
		true: {
			"the same end":          func(s *scene) { walOf(s.y).LastIndex = 30 },
			"a later term":          func(s *scene) { walOf(s.y).LastTerm = 5 },
			"a serving quorum":      func(s *scene) { s.y.Kind = FromQuorum },
			"a quorum of disks":     func(s *scene) { s.y.Kind = FromDisks },
			"a db ahead of its WAL": func(s *scene) { walOf(s.x).ReachTerm, walOf(s.x).ReachIndex, walOf(s.y).LastIndex = 4, 35, 35 },
		},
		false: {
			"a shorter WAL":                unchanged,
			"a committed entry is missing": func(s *scene) { s.y.Kind, walOf(s.y).LastIndex = FromQuorum, 19 },
			"an applied entry is missing":  func(s *scene) { s.y.Kind, walOf(s.x).ReachTerm, walOf(s.x).ReachIndex = FromQuorum, 4, 35 },
			"another cluster ID":           func(s *scene) { s.y.Kind, dirOf(s.y).ClusterID.Value = FromQuorum, 2 },
			"a revision is missing":        func(s *scene) { s.y.Kind, s.y.Revision.Value = FromQuorum, 9 },
		},
	})
}

func TestOnlyAUsableDBShowsMoreAppliedWrites(t *testing.T) {
	setup := func(s *scene) { s.x.Revision.Value = 9 }
	checkVariants(t, setup, func(s *scene) bool { return hasAppliedMore(s.y, s.x) }, map[bool]variants{
		true: {
			"a higher revision": unchanged,
		},
		false: {
			"the same revision":    func(s *scene) { s.x.Revision.Value = 10 },
			"an unknown reach":     func(s *scene) { s.x.setMinRevision(9) },
			"a damaged db":         func(s *scene) { addDamage(s.y, cluster.DamageDB) },
			"another history's db": func(s *scene) { addDamage(s.y, cluster.DamageOtherLog) },
		},
	})
}

func TestRunningWALGrowsOnlyWithAQuorumInItsLastTerm(t *testing.T) {
	setup := func(s *scene) {
		s.y.wal.Facts.Live = cluster.Is(cluster.LiveMember{Term: 4, Index: 31, Linearizable: cluster.Is(true)})
	}
	checkVariants(t, setup, func(s *scene) bool { return hasEntry(s.y, view.Position{Term: 4, Index: 31}) }, map[bool]variants{
		true: {
			"it has grown to the entry": unchanged,
		},
		false: {
			"it ends before it":   func(s *scene) { s.y.wal.Facts.Live.Value.Index = 30 },
			"it has no quorum":    func(s *scene) { s.y.wal.Facts.Live.Value.Linearizable.Value = false },
			"it is in a new term": func(s *scene) { s.y.wal.Facts.Live.Value.Term = 5 },
		},
	})
}

// Reverted disks use a term again, but may begin it at a later index.
func TestWALLacksAnEntryThatItHasInAnotherTerm(t *testing.T) {
	setup := func(s *scene) {
		s.y.wal.Facts.Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 3, From: 1}, {Term: 4, From: 25}}
	}
	checkVariants(t, setup, func(s *scene) bool { return hasEntry(s.y, view.Position{Term: 4, Index: 25}) }, map[bool]variants{
		true: {
			"the term begins there": unchanged,
			"it records no terms":   func(s *scene) { s.y.wal.Facts.Disk.Value.Log.Value.Terms = nil },
		},
		false: {
			"the term begins later": func(s *scene) { s.y.wal.Facts.Disk.Value.Log.Value.Terms[1].From = 26 },
		},
	})
}

func TestBumpEndsTheHistoryOfAStoredSource(t *testing.T) {
	setup := func(s *scene) { s.x.data.Revision, s.y.data.Revision = 10, cluster.RevisionBump+20 }
	checkVariants(t, setup, func(s *scene) bool { return s.wasGivenUp(s.x, s.y) }, map[bool]variants{
		true: {
			"a lower revision before the bump": func(s *scene) { s.restoreByHand() },
			"a replayed WAL":                   func(s *scene) { s.x.wal = stoppedMember("m2"); s.restoreByHand() },
			"an accepted restore":              func(s *scene) { s.x.wal, s.x.Revision.OK = stoppedMember("m2"), false },
			"no WAL to reach further":          func(s *scene) { s.x.Revision.OK = false; s.restoreByHand() },
		},
		false: {
			"no bump":                      func(s *scene) { s.y.data.Revision = 20 },
			"a member's data":              func(s *scene) { s.x.Kind = FromSurvivor },
			"revisions hidden by the bump": func(s *scene) { s.x.data.Revision = 21; s.restoreByHand() },
			"a WAL that may reach further": func(s *scene) { s.x.wal, s.x.Revision.OK = stoppedMember("m2"), false; s.restoreByHand() },
		},
	})
}

func TestBackupOfAnotherEtcdMayBeLeftBehindUntilThatIsAccepted(t *testing.T) {
	setup := func(s *scene) {
		setBackup(s.x, cluster.BackupFacts{ClusterID: "2"})
		s.x.data.Cluster = "uid"
	}
	checkVariants(t, setup, func(s *scene) bool { return s.isOfOtherEtcd(s.x) && s.mayBeLeftBehind(s.x) }, map[bool]variants{
		true: {
			"another cluster ID":    unchanged,
			"no UID, but a restore": func(s *scene) { s.x.data.Cluster = ""; s.restoreByHand() },
		},
		false: {
			"no UID and no restore":   func(s *scene) { s.x.data.Cluster = "" },
			"the members' cluster ID": func(s *scene) { s.x.vault[0].ClusterID = "1" },
			"no cluster ID":           func(s *scene) { s.x.vault[0].ClusterID = "" },
			"no lineage":              func(s *scene) { s.v.Lineage.OK = false },
			"superseded":              func(s *scene) { s.x.vault[0].Superseded = true },
			"recovered by Salvor":     func(s *scene) { s.setBuiltBySalvor() },
		},
	})
}

func TestOnlyATrustedBackupOfTheirEtcdFollowsTheMembers(t *testing.T) {
	setup := func(s *scene) { setBackup(s.x, cluster.BackupFacts{ClusterID: "1"}) }
	checkVariants(t, setup, func(s *scene) bool { return s.mayFollow(s.x, s.y) }, map[bool]variants{
		true: {
			"an ordinary backup":            unchanged,
			"an untrusted one after a file": func(s *scene) { s.x.vault[0].Untrusted, s.y.Kind = true, FromCopy },
		},
		false: {
			"untrusted":          func(s *scene) { s.x.vault[0].Untrusted = true },
			"superseded":         func(s *scene) { s.x.vault[0].Superseded = true },
			"another cluster ID": func(s *scene) { s.x.vault[0].ClusterID = "2" },
		},
	})
}
