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
