package cluster

import "testing"

func TestIsRevertedFrom(t *testing.T) {
	dir := func(term, index uint64, revision int64) DataDir {
		return DataDir{
			DB:  Is(DB{ConsistentIndex: index, Term: term, Revision: revision}),
			Log: Is(Log{Whole: true, FirstIndex: 10, LastIndex: index, LastTerm: term}),
		}
	}
	intact := dir(2, 100, 90)
	if dir(5, 50, 40).IsRevertedFrom(dir(2, 100, 1_000_000_020)) {
		t.Error("a revision bump was counted as writes")
	}
	electedAt := func(index uint64) func(*DataDir) {
		return func(d *DataDir) {
			d.Log.Value.LastIndex, d.Log.Value.Terms = 110, []TermStart{{From: 10, Term: 2}, {From: index, Term: 5}}
		}
	}
	for name, c := range map[string]struct {
		change func(*DataDir)
		want   bool
	}{
		"shorter WAL in a later term": {func(*DataDir) {}, true},
		"longer WAL without writes":   {electedAt(51), true},
		"WAL has the applied entry":   {electedAt(101), false},
		"lagging follower":            {func(d *DataDir) { d.Log.Value.LastTerm = 2 }, false},
		"as many writes":              {func(d *DataDir) { d.Log.Value.RevisionsBeyondDB = 50 }, false},
		"restored on purpose":         {func(d *DataDir) { d.Log.Value.Restored = 3 }, false},
		"damaged WAL":                 {func(d *DataDir) { d.Log.Value.Whole = false }, false},
		"gap between db and WAL":      {func(d *DataDir) { d.DB.Value.ConsistentIndex = 8 }, false},
		"unreadable db":               {func(d *DataDir) { d.DB.OK = false }, false},
		"another cluster":             {func(d *DataDir) { d.ClusterID = Is(ID(7)) }, false},
	} {
		d := dir(5, 50, 40)
		c.change(&d)
		if got := d.IsRevertedFrom(intact); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
