package diagnose_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/test/sample"
)

// acknowledged is the last entry that a client was told of, in every wreck that is thrown.
const acknowledged = 1000

// disk is what is truly left of a member: a db that has applied an entry, and the entries
// behind first up to last. Each entry makes one revision.
type disk struct {
	db, first, last uint64
	hasDB, hasLog   bool
	// tells is the last entry that what is left shows as committed.
	tells uint64
}

// throw gives a member the files that raft allows, then a fate.
func throw(r *rand.Rand, w *stories.World, name string, behind bool) (disk, string) {
	end := acknowledged + r.Uint64N(3)
	if behind {
		end = []uint64{200, 700, acknowledged - 1, acknowledged}[r.IntN(4)]
	}
	commit := min(end, acknowledged) - r.Uint64N(3)
	d := disk{db: commit - r.Uint64N(20), last: end, hasDB: true, hasLog: true}
	d.first = []uint64{0, d.db / 2, d.db - 5}[r.IntN(3)]
	files := &w.M(name).Disk.Value
	log := &files.Log.Value
	*log = cluster.Log{Term: 3, Commit: commit, FirstIndex: d.first + 1, LastIndex: end, LastTerm: 3, ReachIndex: end, ReachTerm: 3, Whole: true,
		FromBirth: d.first == 0, RevisionsBeyondDB: int64(end - d.db), Exact: true, Terms: []cluster.TermStart{{Term: 3, From: d.first + 1}}}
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
		d.tells = log.Commit
	}
	if d.hasDB {
		d.tells = max(d.tells, d.db)
	}
	return d, fmt.Sprintf("%s: %s, %+v", name, fate, d)
}

// leadsTo is the entry that a log reaches on a db; 0 where they do not join.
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

// wreck is a cluster of which some members are behind, with the truth about it. Where two
// are, a disk was put back in time: then only what another one tells can be asked for.
type wreck struct {
	world *stories.World
	disks map[string]disk
	told  string
	// owed is the entry that "nothing is lost" promises, best the furthest that could be had.
	owed, best uint64
}

func throwWreck(seed uint64) wreck {
	r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // the same wrecks every time
	x := wreck{world: stories.Serving().Dead("m1", "m2", "m3"), disks: map[string]disk{}, owed: acknowledged}
	odd, putBack := r.IntN(3), seed%3 == 0
	if putBack {
		x.owed = 0
	}
	for i, name := range []string{"m1", "m2", "m3"} {
		d, words := throw(r, x.world, name, (i == odd) != putBack)
		x.disks[name], x.told, x.owed = d, x.told+"\n"+words, max(x.owed, d.tells)
	}
	for _, log := range x.disks {
		for _, db := range x.disks {
			x.best = max(x.best, leadsTo(log, db))
		}
	}
	return x
}

// gives is the entry that a recovery from a candidate would reach.
func (x wreck) gives(c diagnose.Candidate) uint64 {
	switch c.Kind {
	case diagnose.FromDisks:
		return x.disks[c.Member].last
	case diagnose.FromPages:
		return x.disks[c.DB].db
	default:
		return leadsTo(x.disks[c.Member], x.disks[c.DB])
	}
}

// TestNoPromiseIsFalse throws wrecks whose truth is known. What is chosen must give what it says,
// "nothing is lost" must be so, and no db with a log may lead further to what is owed.
func TestNoPromiseIsFalse(t *testing.T) {
	t.Parallel()
	wrecks, promises, failures := uint64(1500), uint64(0), 0
	if sample.Exhaustive() {
		wrecks = 30_000
	}
	for seed := range wrecks {
		x := throwWreck(seed)
		d := diagnose.Diagnose(x.world.Facts)
		c, ok := d.Chosen()
		if !ok {
			continue
		}
		if c.Loss.None() {
			promises++
		}
		gives := x.gives(c)
		if gives != c.LastIndex || c.Loss.None() && gives < x.owed || gives < min(x.best, x.owed) && d.Scenario != diagnose.Rewound {
			t.Errorf("wreck %d, %s: %s on the db of %q says entry %d and gives %d of %d that could be had, losing %v%s", seed, d.Scenario, c.ID, c.DB, c.LastIndex, gives, x.best, c.Loss, x.told)
			if failures++; failures > 8 {
				return
			}
		}
	}
	if promises < wrecks/10 {
		t.Errorf("only %d promises were made", promises)
	}
}
