package diagnose_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/test/sample"
)

// acknowledged is the last entry that was acknowledged to a client, in every generated failure.
const acknowledged = 1000

// disk is what is really left of a member: a db that has applied the entry db, and a WAL with the
// entries after first up to last. Each entry creates one revision.
type disk struct {
	db, first, last uint64
	hasDB, hasLog   bool
	// committed is the last entry that the remaining files show as committed.
	committed uint64
}

// randomDisk generates member files that raft allows, and then applies a random failure to them.
func randomDisk(r *rand.Rand, w *stories.World, name string, behind bool) (disk, string) {
	end := acknowledged + r.Uint64N(3)
	if behind {
		end = []uint64{200, 700, acknowledged - 1, acknowledged}[r.IntN(4)]
	}
	commit := min(end, acknowledged) - r.Uint64N(3)
	d := disk{db: commit - r.Uint64N(20), last: end, hasDB: true, hasLog: true}
	d.first = []uint64{0, d.db / 2, d.db - 5}[r.IntN(3)]
	files := &w.Member(name).Disk.Value
	log := &files.Log.Value
	*log = cluster.Log{Term: 3, Commit: commit, FirstIndex: d.first + 1, LastIndex: end, LastTerm: 3, ReachIndex: end, ReachTerm: 3, Intact: true,
		FromBootstrap: d.first == 0, RevisionsBeyondDB: int64(end - d.db), Exact: true, Terms: []cluster.TermStart{{Term: 3, From: d.first + 1}}}
	files.DB.Value.ConsistentIndex, files.DB.Value.Revision = d.db, int64(d.db)+1
	fates := []string{"stopped", "stopped", "db unreadable", "db damaged", "log cut", "both damaged", "log missing", "log's end removed", "gone", "unreached"}
	fate := fates[r.IntN(len(fates))]
	cut := func(last uint64) {
		d.last, log.LastIndex, log.ReachIndex = last, last, max(last, d.db)
		log.RevisionsBeyondDB, log.Commit = int64(log.ReachIndex-d.db), min(commit, last)
	}
	switch fate {
	case "log cut", "both damaged":
		w.Damaged(name, cluster.DamageWAL)
		cut(d.first + 1 + r.Uint64N(end-d.first-1))
	case "log's end removed":
		w.Damaged(name, cluster.DamageBehind)
		cut(d.db - 2)
	case "log missing":
		w.Damaged(name, cluster.DamageWALMissing)
		d.hasLog, files.Log = false, cluster.Unknown[cluster.Log]("no log")
		files.ClusterID, files.MemberID = cluster.Unknown[cluster.ID]("no log"), cluster.Unknown[cluster.ID]("no log")
	case "db damaged":
		d.hasDB, files.Damage = false, []cluster.Damage{{Kind: cluster.DamageDB}}
	case "gone":
		d, *files = disk{}, cluster.DataDir{Path: files.Path, State: cluster.DirAbsent}
	case "unreached":
		d = disk{}
		w.Unreached(name)
	}
	if fate == "db unreadable" || fate == "both damaged" {
		w.Damaged(name, cluster.DamageDB)
		d.hasDB, log.ReachIndex, log.RevisionsBeyondDB = false, d.last, int64(d.last-d.first)
	}
	if d.hasLog {
		d.committed = log.Commit
	}
	if d.hasDB {
		d.committed = max(d.committed, d.db)
	}
	return d, fmt.Sprintf("%s: %s, %+v", name, fate, d)
}

// leadsTo returns the last entry of a WAL that is replayed on a db, or 0 if there is a gap.
func leadsTo(log, db disk) uint64 {
	switch {
	case !log.hasLog:
		return 0
	case db.hasDB && db.db >= log.first:
		return max(log.last, db.db)
	case log.first == 0:
		return log.last
	}
	return 0
}

// randomFailure is a cluster in which some members are behind, with the ground truth. If two are
// behind, a disk was reverted, and only entries that another member shows can be expected.
type randomFailure struct {
	world       *stories.World
	disks       map[string]disk
	description string
	// owed is the entry that "nothing is lost" promises. best is the last recoverable entry.
	owed, best uint64
}

func newRandomFailure(seed uint64) randomFailure {
	r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // the failures must be reproducible
	x := randomFailure{world: stories.Serving().Dead("m1", "m2", "m3"), disks: map[string]disk{}, owed: acknowledged}
	odd, reverted := r.IntN(3), seed%3 == 0
	if reverted {
		x.owed = 0
	}
	for i, name := range []string{"m1", "m2", "m3"} {
		d, words := randomDisk(r, x.world, name, (i == odd) != reverted)
		x.disks[name], x.description, x.owed = d, x.description+"\n"+words, max(x.owed, d.committed)
	}
	for _, log := range x.disks {
		for _, db := range x.disks {
			x.best = max(x.best, leadsTo(log, db))
		}
	}
	return x
}

// reaches returns the last entry that a recovery from a candidate would reach.
func (x randomFailure) reaches(c selection.Candidate) uint64 {
	switch c.Kind {
	case selection.FromDisks:
		return x.disks[c.Member].last
	case selection.FromPages:
		return x.disks[c.DB].db
	default:
		return leadsTo(x.disks[c.Member], x.disks[c.DB])
	}
}

// TestNoPromiseIsFalse generates failures with a known ground truth. The chosen source must reach the
// entry that it claims, "nothing is lost" must be true, and no other db and WAL may recover more of
// the acknowledged entries.
func TestNoPromiseIsFalse(t *testing.T) {
	t.Parallel()
	runs, promises, failures := uint64(1500), uint64(0), 0
	if sample.Exhaustive() {
		runs = 30_000
	}
	for seed := range runs {
		x := newRandomFailure(seed)
		d := diagnose.Diagnose(x.world.Facts)
		c, ok := d.Chosen()
		if !ok {
			continue
		}
		if c.Loss.None() {
			promises++
		}
		reached := x.reaches(c)
		if reached != c.LastIndex || c.Loss.None() && reached < x.owed || reached < min(x.best, x.owed) && d.Scenario != diagnose.Rewound {
			t.Errorf("seed %d, %s: %s on the db of %q claims entry %d and reaches %d, but %d is recoverable; loss %v%s", seed, d.Scenario, c.ID, c.DB, c.LastIndex, reached, x.best, c.Loss, x.description)
			if failures++; failures > 8 {
				return
			}
		}
	}
	if promises < runs/10 {
		t.Errorf("got %d proven results, want at least %d", promises, runs/10)
	}
}
