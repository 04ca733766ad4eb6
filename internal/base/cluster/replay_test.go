package cluster

import (
	"slices"
	"testing"
)

// stoppedAt returns a data dir whose WAL has entries from index 10, all of them applied.
func stoppedAt(path string, term, index uint64, revision int64) DataDir {
	return DataDir{
		Path: path, ClusterID: Is(ID(1)), MemberID: Is(ID(2)),
		DB: Is(DB{ConsistentIndex: index, Term: term, Revision: revision, Members: []MemberEntry{{ID: 2}}}),
		Log: Is(Log{Intact: true, FirstIndex: 10, LastIndex: index, LastTerm: term,
			ReachIndex: index, ReachTerm: term, Writes: int64(index) - 9}),
	}
}

func TestRankReplays(t *testing.T) {
	electedAt := func(index uint64) func(old, _ *DataDir) {
		return func(old, _ *DataDir) {
			wal := &old.Log.Value
			wal.LastIndex, wal.ReachIndex, wal.Terms = 110, 110, []TermStart{{From: 10, Term: 2}, {From: index, Term: 5}}
		}
	}
	withoutWAL := func(_, other *DataDir) { *other = DataDir{Path: other.Path, DB: other.DB} }
	for name, c := range map[string]struct {
		change   func(old, other *DataDir)
		want     string
		reverted bool
	}{
		"shorter WAL in a later term": {func(_, _ *DataDir) {}, "other", true},
		"longer WAL without writes":   {electedAt(51), "other", true},
		"damaged WAL":                 {func(old, _ *DataDir) { old.Log.Value.Intact = false }, "other", true},
		"newer db without a WAL":      {withoutWAL, "other", true},
		"WAL has the applied entry":   {electedAt(101), "old", false},
		"lagging follower":            {func(old, _ *DataDir) { *old = stoppedAt("old", 2, 50, 40) }, "other", false},
		"as many writes":              {func(old, _ *DataDir) { old.DB.Value.Revision = 90 }, "old", false},
		"restored on purpose":         {func(old, _ *DataDir) { old.Log.Value.Restored = 3 }, "old", false},
		"both from one restore":       {func(old, other *DataDir) { old.Log.Value.Restored, other.Log.Value.Restored = 3, 3 }, "other", true},
		"revision bump":               {func(_, other *DataDir) { other.DB.Value.Revision += 1e9 }, "old", false},
		"WAL of another cluster":      {func(_, other *DataDir) { other.ClusterID = Is(ID(7)) }, "old", false},
		"db of another cluster":       {func(old, other *DataDir) { withoutWAL(old, other); other.DB.Value.Members[0].ID = 7 }, "old", false},
		"uncommitted writes of a deposed leader": {func(_, other *DataDir) {
			other.DB.Value.ConsistentIndex, other.DB.Value.Revision, other.Log.Value.RevisionsBeyondDB = 45, 38, 52
		}, "old", false},
	} {
		dirs := []DataDir{stoppedAt("old", 5, 50, 40), stoppedAt("other", 2, 100, 90)}
		c.change(&dirs[0], &dirs[1])
		first, reverted := RankReplays(dirs, DataDir.Replay)
		if dirs[0].Path != c.want || reverted != c.reverted || reverted && first.Path != "old" {
			t.Errorf("%s: best is %s, reverted is %t (%q); want %s and %t", name, dirs[0].Path, reverted, first.Path, c.want, c.reverted)
		}
	}
}

func TestReplayOnAnotherMembersDB(t *testing.T) {
	intact := stoppedAt("wal", 3, 100, 80)
	noDB := DataDir{Log: intact.Log}
	for name, c := range map[string]struct {
		replay      Replay
		term, index uint64
		revision    int64
	}{
		"WAL continues the db":   {Replay{DB: stoppedAt("db", 2, 50, 40), WAL: intact}, 3, 100, 80},
		"WAL's own db is broken": {Replay{DB: stoppedAt("db", 2, 50, 40), WAL: noDB}, 3, 100, 40},
		"WAL ends before the db": {Replay{DB: stoppedAt("db", 2, 120, 110), WAL: intact}, 2, 120, 110},
		"entries are missing":    {Replay{DB: stoppedAt("db", 2, 8, 5), WAL: intact}, 2, 8, 5},
	} {
		if term, index := c.replay.End(); term != c.term || index != c.index || c.replay.estimatedRevision() != c.revision {
			t.Errorf("%s: got term %d, index %d, revision %d; want %d, %d, %d", name, term, index, c.replay.estimatedRevision(), c.term, c.index, c.revision)
		}
	}
}

func TestRankReplaysAcrossMembers(t *testing.T) {
	snapshot := func(path string, index uint64, revision int64) DataDir {
		return DataDir{Path: path, DB: stoppedAt(path, 0, index, revision).DB}
	}
	brokenDB := func(d DataDir) DataDir { d.DB = Unknown[DB]("bad page"); return d }
	deposed := stoppedAt("deposed", 2, 150, 90)
	deposed.DB.Value.ConsistentIndex, deposed.Log.Value.RevisionsBeyondDB = 100, 50
	reverted := stoppedAt("reverted", 5, 110, 40)
	reverted.Log.Value.Terms = []TermStart{{From: 10, Term: 2}, {From: 51, Term: 5}}
	for name, c := range map[string]struct {
		inputs   []DataDir
		want     string
		reverted bool
	}{
		"newest WAL has no db":              {[]DataDir{brokenDB(stoppedAt("a", 3, 110, 0)), snapshot("s", 90, 80), deposed}, "deposed+a", false},
		"reverted WAL has no db":            {[]DataDir{brokenDB(reverted), stoppedAt("old", 2, 50, 40), stoppedAt("b", 2, 100, 90)}, "b+b", true},
		"WAL may continue after its damage": {[]DataDir{brokenDB(stoppedAt("a", 3, 50, 0)), snapshot("s", 80, 70)}, "s+a", false},
		"snapshots across a restore":        {[]DataDir{snapshot("old", 900, 800), snapshot("new", 50, 1e9)}, "new+new", true},
	} {
		var all []Replay
		for _, wal := range c.inputs {
			for _, db := range c.inputs {
				all = append(all, Replay{DB: db, WAL: wal, SameDataDir: db.Path == wal.Path})
			}
		}
		_, found := RankReplays(all, func(r Replay) Replay { return r })
		best := all[slices.IndexFunc(all, func(r Replay) bool { return r.DB.DB.OK })]
		if got := best.DB.Path + "+" + best.WAL.Path; got != c.want || found != c.reverted {
			t.Errorf("%s: got %s, reverted %t; want %s, %t", name, got, found, c.want, c.reverted)
		}
	}
}
