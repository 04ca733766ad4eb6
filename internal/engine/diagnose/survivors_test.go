package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func chosen(w *stories.World) (diagnose.Diagnosis, diagnose.Candidate) {
	d := diagnose.Diagnose(w.Facts)
	c, _ := d.Chosen()
	return d, c
}

// TestTheTermCountsBeforeTheIndex: the longer log of an older term is what a new leader
// has overwritten.
func TestTheTermCountsBeforeTheIndex(t *testing.T) {
	w := stories.Serving().Gone("m3").Dead("m1", "m2").Damaged("m1", cluster.DamageWAL).Damaged("m2", cluster.DamageWAL)
	w.M("m1").Disk.Value.Log.Value.LastIndex = 200
	w.M("m2").Disk.Value.Log.Value.LastIndex, w.M("m2").Disk.Value.Log.Value.LastTerm = 150, 5
	if _, c := chosen(w); c.ID != "survivor:m2" {
		t.Errorf("%s is chosen, not the log with the later term", c.ID)
	}
}

// TestWhatProvesThatNothingIsLost: logs that intersect every quorum do, or somebody who
// has watched until the end.
func TestWhatProvesThatNothingIsLost(t *testing.T) {
	two := stories.Serving().Gone("m1").Dead("m2", "m3")
	for _, n := range []string{"m2", "m3"} {
		list := two.M(n).Disk.Value.DB.Value.Members
		list[2].Learner = true
	}
	blinded := witnessless()
	witness := func(rev int64, before time.Duration) *stories.World {
		w := stories.Serving().Gone("m1", "m2").Dead("m3").Witness(rev)
		w.Facts.Hosts[0].Witnesses[0].At = w.Facts.At.Add(-before)
		return w
	}
	for name, x := range map[string]struct {
		w    *stories.World
		want bool
	}{
		"one log of three":               {stories.Serving().Gone("m2").Dead("m1", "m3").Damaged("m3", cluster.DamageWAL), false},
		"one log of two voters":          {two, true},
		"a witness to the end":           {witness(80, 0), true},
		"a witness who stopped with it":  {stories.Serving().Gone("m2", "m3").Dead("m1").Witness(80), false},
		"a witness of yesterday":         {witness(80, 24*time.Hour), false},
		"a witness who has seen more":    {witness(81, 0), false},
		"a witness who cannot be read":   {blinded, false},
		"a witness who has seen nothing": {stories.Serving().Gone("m2", "m3").Dead("m1"), false},
	} {
		if _, c := chosen(x.w); c.Kind != diagnose.FromSurvivor || c.Loss.None() != x.want || c.Loss.Doubt == nil == !x.want && c.Loss.NoneKnown() {
			t.Errorf("%s: %s, loss %+v", name, c.ID, c.Loss)
		}
	}
}

// TestALogGoesOnFromADB: entries between them are not made up.
func TestALogGoesOnFromADB(t *testing.T) {
	for name, x := range map[string]struct {
		first, last, own, other uint64
		want                    string // whose db carries m1's log
	}{
		"its own, to the entry":             {91, 101, 90, 50, "m1"},
		"an entry is missing, not in m2's":  {92, 101, 90, 91, "m2"},
		"an entry is missing in both":       {92, 101, 90, 90, ""},
		"m2's ends where the log does":      {92, 101, 90, 101, "m2"},
		"m2's is ahead of the log":          {92, 101, 90, 102, ""},
		"no entries, and behind its record": {0, 95, 90, 94, ""},
		"no entries, m2's has the record":   {0, 95, 90, 95, "m2"},
	} {
		w := stories.Serving().Gone("m3").Dead("m1", "m2").Damaged("m2", cluster.DamageWAL)
		log := &w.M("m1").Disk.Value.Log.Value
		log.FirstIndex, log.LastIndex, log.Commit = x.first, x.last, 0
		w.M("m1").Disk.Value.DB.Value.ConsistentIndex, w.M("m2").Disk.Value.DB.Value.ConsistentIndex = x.own, x.other
		got := "none"
		for _, c := range diagnose.Diagnose(w.Facts).Candidates {
			if c.ID == "survivor:m1" {
				got = c.DB
			}
		}
		if got != x.want {
			t.Errorf("%s: the db of %q carries it, want %q", name, got, x.want)
		}
	}
}

// TestAFreshClusterIsNoLineage: a member that was bootstrapped anew serves and calls
// itself healthy; the disks of the others are the data.
func TestAFreshClusterIsNoLineage(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2")
	home := w.M("m1").Disk.Value.ClusterID.Value
	stories.Alone(w, "m3")
	d, c := chosen(w)
	if d.ClusterID.Value != home || d.Members[2].State != diagnose.StateOtherCluster || c.ID != "disks" {
		t.Errorf("cluster %s, members %+v, from %s", d.ClusterID.Value, d.Members, c.ID)
	}
}

// TestUnreadIsNotLost: a disk that nobody could read keeps the data from counting as
// lost, whatever else is known.
func TestUnreadIsNotLost(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(70)
	w.Certs(w.Facts.At.Add(-time.Hour), w.Facts.At.Add(-time.Minute))
	for _, n := range []string{"m1", "m2", "m3"} {
		w.M(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
	}
	w.M("m1").Disk = cluster.Unknown[cluster.DataDir]("permission denied")
	if d := diagnose.Diagnose(w.Facts); d.Scenario != diagnose.CertsExpired || d.Level.Data != diagnose.DUnknown {
		t.Errorf("%s %s", d.Scenario, d.Level)
	}
}

// TestAWitnessBeyondBelief: one number that cannot be does not become a loss.
func TestAWitnessBeyondBelief(t *testing.T) {
	for _, x := range []struct {
		seen int64
		want bool
	}{{70 + 10_000_000_000, true}, {71 + 10_000_000_000, false}, {1e15, false}} {
		d, c := chosen(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Witness(x.seen))
		if c.Loss.Revisions.OK != x.want || (d.HighestRevision.Value == x.seen) != x.want {
			t.Errorf("a witness at %d: highest %d, loss %+v", x.seen, d.HighestRevision.Value, c.Loss.Revisions)
		}
	}
}

// witnessless has one survivor, and a witness whose file cannot be read.
func witnessless() *stories.World {
	w := stories.Serving().Gone("m1", "m2").Dead("m3").Witness(1)
	w.Facts.Hosts[0].Witnesses[0].Revision = cluster.Unknown[int64]("read witness: it names no revision")
	return w
}
