package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// If all dbs are damaged, a WAL that goes back to the bootstrap is a usable survivor. One that starts
// later, or ends before what its db had applied, is not.
func TestLogAlone(t *testing.T) {
	for name, c := range map[string]struct {
		change func(d *cluster.DataDir)
		usable bool
	}{
		"from the bootstrap": {func(d *cluster.DataDir) { d.Log.Value.FromBootstrap = true }, true},
		"from a later entry": {func(*cluster.DataDir) {}, false},
		"cut by damage": {func(d *cluster.DataDir) {
			d.Log.Value.FromBootstrap = true
			d.DB = cluster.Is(cluster.DB{ConsistentIndex: d.Log.Value.LastIndex + 1})
		}, false},
		"as far as its db": {func(d *cluster.DataDir) {
			d.Log.Value.FromBootstrap = true
			d.DB = cluster.Is(cluster.DB{ConsistentIndex: d.Log.Value.LastIndex})
		}, true},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		for _, m := range []string{"m1", "m2", "m3"} {
			w.Damaged(m, cluster.DamageDB)
		}
		c.change(&w.Member("m2").Disk.Value)
		d := diagnose.Diagnose(w.Facts)
		got := ""
		for _, x := range d.Candidates {
			if x.Kind == selection.FromSurvivor && x.Integrity != selection.Unusable {
				got += x.Member + " with the db of " + x.DB
			}
		}
		if want := map[bool]string{true: "m2 with the db of m2", false: ""}[c.usable]; got != want {
			t.Errorf("%s: usable is %q, want %q", name, got, want)
		}
	}
}

func TestLongerWALBeatsDBOfAnotherHistory(t *testing.T) {
	for writes, want := range map[int64]bool{79: false, 80: true} { // the db is at revision 80
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageOtherLog)
		m := w.Member("m1")
		m.Disk.Value.Log.Value.FromBootstrap, m.Disk.Value.Log.Value.Writes = true, writes
		c := candidate(w, "survivor:m1")
		if c.FromWALOnly() != want || want && (c.Revision.OK || c.Loss.Revisions.OK) {
			t.Errorf("%d writes in the WAL: got %+v, want LogAlone = %t", writes, c, want)
		}
	}
}

func TestHostOfLogWithoutDB(t *testing.T) {
	last := func() *stories.World { return stories.Serving().Gone("m1", "m2").Dead("m3") }
	for name, c := range map[string]struct {
		world *stories.World
		want  string
	}{
		"it has its db":     {last(), ""},
		"its db is damaged": {last().Damaged("m3", cluster.DamageDB), "hm3"},
		"its WAL is too":    {last().Damaged("m3", cluster.DamageDB).Damaged("m3", cluster.DamageWAL), ""},
	} {
		if got := diagnose.HostOfLogWithoutDB(c.world.Facts); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
