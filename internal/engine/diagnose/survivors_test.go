package diagnose_test

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func chosen(w *stories.World) (diagnose.Diagnosis, selection.Candidate) {
	d := diagnose.Diagnose(w.Facts)
	c, _ := d.Chosen()
	return d, c
}

// The extra entries of a longer WAL from an older term were overwritten by a new leader.
func TestTermOutranksIndex(t *testing.T) {
	w := stories.Serving().Gone("m3").Dead("m1", "m2").Damaged("m1", cluster.DamageWAL).Damaged("m2", cluster.DamageWAL)
	w.Member("m1").Disk.Value.Log.Value.LastIndex = 200
	w.Member("m2").Disk.Value.Log.Value.LastIndex, w.Member("m2").Disk.Value.Log.Value.LastTerm = 150, 5
	if _, c := chosen(w); c.ID != "survivor:m2" {
		t.Errorf("chose %s, want the WAL with the later term", c.ID)
	}
}

// No loss is proven by WALs that intersect every quorum, or by a witness whose record is final.
func TestProofOfNoLoss(t *testing.T) {
	two := stories.Serving().Gone("m1").Dead("m2", "m3")
	for _, n := range []string{"m2", "m3"} {
		list := two.Member(n).Disk.Value.DB.Value.Members
		list[2].Learner = true
	}
	blinded := unreadableWitness()
	witness := func(rev int64, final bool) *stories.World {
		w := stories.Serving().Gone("m1", "m2").Dead("m3").Witness(rev)
		w.Facts.Hosts[0].Witnesses[0].Final = final
		return w
	}
	for name, x := range map[string]struct {
		w    *stories.World
		want bool
	}{
		"one WAL of three":               {stories.Serving().Gone("m2").Dead("m1", "m3").Damaged("m3", cluster.DamageWAL), false},
		"one WAL of two voters":          {two, true},
		"a final witness":                {witness(80, true), true},
		"a witness who stopped with it":  {stories.Serving().Gone("m2", "m3").Dead("m1").Witness(80), false},
		"a witness who may lag":          {witness(80, false), false},
		"a witness who has seen more":    {witness(81, true), false},
		"a witness who cannot be read":   {blinded, false},
		"a witness who has seen nothing": {stories.Serving().Gone("m2", "m3").Dead("m1"), false},
	} {
		if _, c := chosen(x.w); c.Kind != selection.FromSurvivor || c.Loss.None() != x.want || c.Loss.Doubt == nil == !x.want && c.Loss.NoneKnown() {
			t.Errorf("%s: chose %s with loss %+v, want proven = %t", name, c.ID, c.Loss, x.want)
		}
	}
}

// A WAL is replayed on a db only if there is no gap between them.
func TestWALNeedsDBWithoutGap(t *testing.T) {
	for name, x := range map[string]struct {
		first, last, own, other uint64
		want                    string // the member whose db m1's WAL is replayed on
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
		log := &w.Member("m1").Disk.Value.Log.Value
		log.FirstIndex, log.LastIndex, log.Commit = x.first, x.last, 0
		w.Member("m1").Disk.Value.DB.Value.ConsistentIndex, w.Member("m2").Disk.Value.DB.Value.ConsistentIndex = x.own, x.other
		got := "none"
		for _, c := range diagnose.Diagnose(w.Facts).Candidates {
			if c.ID == "survivor:m1" {
				got = c.DB
			}
		}
		if got != x.want {
			t.Errorf("%s: got the db of %q, want %q", name, got, x.want)
		}
	}
}

// A member that was bootstrapped again reports itself as healthy, but the others have the real data.
func TestRebootstrappedMemberIsNotTheLineage(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2")
	home := w.Member("m1").Disk.Value.ClusterID.Value
	stories.OwnCluster(w, "m3")
	w.Member("m3").Live.Value.Revision, w.Member("m3").Disk.Value.DB.Value.Revision = 2, 2
	d, c := chosen(w)
	if d.ClusterID.Value != home || d.Members[2].State != cluster.StateOtherCluster || c.ID != "disks" {
		t.Errorf("got cluster %s, members %+v and source %s, want the disks of the original cluster", d.ClusterID.Value, d.Members, c.ID)
	}
}

// The data does not count as lost while a disk could not be read.
func TestUnreadIsNotLost(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(70)
	w.Certs(w.Facts.At.Add(-time.Hour), w.Facts.At.Add(-time.Minute))
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
	}
	w.Member("m1").Disk = cluster.Unknown[cluster.DataDir]("permission denied")
	if d := diagnose.Diagnose(w.Facts); d.Scenario != diagnose.CertsExpired || d.Level.Data != diagnose.DUnknown {
		t.Errorf("got %s %s, want certs-expired with D?", d.Scenario, d.Level)
	}
}

// An implausibly high witness revision is not counted as a loss.
func TestImplausibleWitnessIsIgnored(t *testing.T) {
	for _, x := range []struct {
		seen int64
		want bool
	}{{70 + 10_000_000_000, true}, {71 + 10_000_000_000, false}, {1e15, false}} {
		d, c := chosen(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Witness(x.seen))
		if c.Loss.Revisions.OK || (d.HighestRevision.Value == x.seen) != x.want {
			t.Errorf("a witness at %d: got highest %d and loss %+v, want an unknown loss and trusted = %t", x.seen, d.HighestRevision.Value, c.Loss.Revisions, x.want)
		}
	}
}

// unreadableWitness returns one survivor, and a witness whose file cannot be read.
func unreadableWitness() *stories.World {
	w := stories.Serving().Gone("m1", "m2").Dead("m3").Witness(1)
	w.Facts.Hosts[0].Witnesses[0].Revision = cluster.Unknown[int64]("read witness: it names no revision")
	return w
}

// The headline must not say that all data dirs are lost while the table below it shows an intact one.
func TestHeadlineOfAnOvertakenSurvivor(t *testing.T) {
	w := withSnapshot(lastSurvivor(), "newer", 5000, func(*cluster.SnapshotFacts) {})
	saved(w, time.Hour)(&w.Facts.Hosts[0].Snapshots[0])
	d, c := chosen(w)
	if c.Path != "newer" || candidate(w, "survivor:m1").Integrity != selection.Intact {
		t.Fatalf("chose %q, want the snapshot beside an intact survivor", c.ID)
	}
	if got := d.Name().String(); got != "quorum lost, and the disks are behind" {
		t.Errorf("the headline is %q", got)
	}
	if got := d.Summary.String(); !strings.Contains(got, "a backup is newer than every surviving disk") {
		t.Errorf("the summary is %q", got)
	}
	if d, _ := chosen(w.Gone("m1")); d.Scenario != diagnose.AllLost || !d.Name().IsZero() {
		t.Errorf("without the survivor: got %s and the headline %q, want the scenario's own", d.Scenario, d.Name())
	}
}

// A WAL that cannot be read is not lost, so neither the db beside it nor a member that lags is used unasked.
func TestUnreadWALIsNotMissing(t *testing.T) {
	for name, w := range map[string]*stories.World{
		"beside a backup":   stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(70),
		"beside a survivor": stories.Serving().Gone("m3").Dead("m1", "m2"),
	} {
		disk := &w.Member("m1").Disk.Value
		disk.Log, disk.ClusterID, disk.MemberID = cluster.Unknown[cluster.Log]("permission denied"), cluster.Known[cluster.ID]{}, cluster.Known[cluster.ID]{}
		d, c := chosen(w)
		if d.Scenario != diagnose.Unreachable || c.Loss.Proven || c.Member == "m1" && c.IsDefault() {
			t.Errorf("%s: got %s and %s, proven: %t", name, d.Scenario, c.ID, c.Loss.Proven)
		}
		for _, c := range d.Candidates {
			if c.Member == "m1" && !strings.Contains(c.Loss.Doubt.String(), "could not be read") {
				t.Errorf("%s: the doubt is %q", name, c.Loss.Doubt)
			}
		}
	}
}
