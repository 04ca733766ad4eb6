package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestOwnFilesGiveAnExactRevisionOnlyIfTheWALIsCounted(t *testing.T) {
	setup := func(s *scene) { walOf(s.y).RevisionsBeyondDB = 2 }
	checkVariants(t, setup, func(s *scene) bool {
		_, exact := revisionOfOwnFiles(s.y.wal)
		return exact
	}, map[bool]variants{
		true: {
			"an exact forecast":   func(s *scene) { walOf(s.y).Exact = true },
			"no later writes":     func(s *scene) { walOf(s.y).RevisionsBeyondDB = 0 },
			"a missing WAL":       func(s *scene) { dirOf(s.y).Log.OK = false; addDamage(s.y, cluster.DamageWALMissing) },
			"a replay":            func(s *scene) { s.y.wal.Replayed.Revision = 11 },
			"a linearizable read": func(s *scene) { s.y.wal.Facts.Live = answeringWith(1, "uid", true).Facts.Live },
		},
		false: {
			"an upper bound": unchanged,
			"a damaged db":   func(s *scene) { walOf(s.y).Exact = true; addDamage(s.y, cluster.DamageDB) },
			"a replay of a running one": func(s *scene) {
				s.y.wal.Replayed.Revision, s.y.wal.Facts.Live = 11, answeringWith(1, "uid", false).Facts.Live
			},
		},
	})
}

func TestOnlyAUsableDBOfTheSameClusterIsLent(t *testing.T) {
	setup := func(s *scene) { s.x.wal = stoppedMember("m2") }
	checkVariants(t, setup, func(s *scene) bool {
		_, canLend := lendableDB(s.v, s.x.wal, s.y.wal)
		return canLend
	}, map[bool]variants{
		true: {
			"a peer's db": unchanged,
		},
		false: {
			"a damaged db":         func(s *scene) { addDamage(s.x, cluster.DamageDB) },
			"a db from the leader": func(s *scene) { dirOf(s.x).Received = "1.snap.db" },
			"another history's db": func(s *scene) { addDamage(s.x, cluster.DamageOtherLog) },
			"another cluster's db": func(s *scene) { dirOf(s.x).ClusterID.Value = 2 },
			"forked objects": func(s *scene) {
				s.v.Facts.Compared.Pairs = []cluster.UserChanges{{Source: "survivor:m1", Other: "survivor:m2", Forked: true}}
			},
		},
	})
}

func TestWALHasAllWritesUnlessItsDBIsAhead(t *testing.T) {
	setup := func(s *scene) { walOf(s.y).FromBootstrap = true }
	checkVariants(t, setup, func(s *scene) bool { return walHasAllWrites(s.y.wal) }, map[bool]variants{
		true: {
			"a db at its end": func(s *scene) { dirOf(s.y).DB.Value.ConsistentIndex = 30 },
			"no db":           func(s *scene) { dirOf(s.y).DB.OK = false },
		},
		false: {
			"a db beyond its end": func(s *scene) { dirOf(s.y).DB.Value.ConsistentIndex = 31 },
			"a purged WAL":        func(s *scene) { walOf(s.y).FromBootstrap = false },
		},
	})
}

func TestWALOutweighsAMismatchedDBWithFewerWrites(t *testing.T) {
	setup := func(s *scene) {
		walOf(s.y).FromBootstrap, walOf(s.y).Writes = true, 10 // revision 10 takes 9 writes
		addDamage(s.y, cluster.DamageOtherLog)
	}
	checkVariants(t, setup, func(s *scene) bool { return logOutweighsDB(s.y.wal) }, map[bool]variants{
		true: {
			"one more write": unchanged,
		},
		false: {
			"as many writes": func(s *scene) { walOf(s.y).Writes = 9 },
			"its own db":     func(s *scene) { dirOf(s.y).Damage = nil },
			"a damaged WAL":  func(s *scene) { walOf(s.y).Intact = false },
			"a purged WAL":   func(s *scene) { walOf(s.y).FromBootstrap = false },
		},
	})
}
