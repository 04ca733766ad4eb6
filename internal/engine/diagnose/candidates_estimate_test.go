package diagnose_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// The WAL of m1 is damaged, and its 50 entries beyond the db may or may not have changed a key.
func TestSourceWithinAnEstimatedRevision(t *testing.T) {
	type world = *stories.World
	own := candidate(lastSurvivor(), "survivor:m1")
	base, end := lastSurvivor().Member("m1").Disk.Value.DB.Value.Revision, own.LastIndex+50
	backup := func(revision int64, age time.Duration, withoutQuorum bool) func(world) {
		return func(w world) {
			id := fmt.Sprint(revision - base)
			w.Facts.Backups = cluster.Is(slices.Insert(w.Facts.Backups.Value, 0, cluster.BackupFacts{
				ID: id, SHA256: id, OnlineTargets: []string{"disk"}, Revision: revision, WithoutQuorum: withoutQuorum,
				ClusterID: w.Member("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-age)}))
		}
	}
	snapshot := func(index, restored uint64, sameHistoryAs ...string) func(world) {
		return func(w world) {
			w.Member("m1").Disk.Value.Log.Value.Restored = restored
			withSnapshot(w, "/b/s.db", base+1, func(s *cluster.SnapshotFacts) {
				s.Hazards, s.SameHistoryAs, s.DB.Value.ConsistentIndex, s.DB.Value.Term = renewed(w, time.Hour), sameHistoryAs, index, own.LastTerm+1
			})
		}
	}
	fetched := func(w world) { w.Facts.Hosts[0].Snapshots[0].SHA256 = "1" }
	sameTerm := func(w world) { w.Facts.Hosts[0].Snapshots[0].DB.Value.Term = own.LastTerm }
	const survivor, file = "survivor:m1", "snapshot:hm1:/b/s.db"
	type steps = []func(world)
	for name, x := range map[string]struct {
		add  steps
		want string
	}{
		"a later backup":                      {steps{backup(base+1, time.Hour, false)}, "vault:1"},
		"a backup that is level with the db":  {steps{backup(base, time.Hour, false)}, survivor},
		"a backup within the clock skew":      {steps{backup(base+1, 2*time.Hour-time.Second, false)}, survivor},
		"a backup of a member without quorum": {steps{backup(base+1, time.Hour, true)}, survivor},
		"such a backup after a later one":     {steps{backup(base+1, time.Hour, false), backup(base+2, time.Minute, true)}, "vault:2"},
		"a snapshot with a later index":       {steps{snapshot(end+1, 0)}, file},
		"a snapshot at the end of the WAL":    {steps{snapshot(end, 0), sameTerm}, survivor},
		"a later term at a committed index":   {steps{snapshot(own.LastIndex, 0)}, survivor},
		"a later term at the next index":      {steps{snapshot(own.LastIndex+1, 0)}, file},
		"a snapshot from before a restore":    {steps{snapshot(end+1, 3)}, survivor},
		"a snapshot from after a restore":     {steps{snapshot(end+1, 3, "m1")}, file},
		"a fetched backup after a restore":    {steps{snapshot(end+1, 3), backup(base+1, time.Hour, false), fetched}, file},
	} {
		w := lastSurvivor()
		disk := &w.Damaged("m1", cluster.DamageWAL).Member("m1").Disk.Value
		log := &disk.Log.Value
		disk.Modified, log.Intact, log.LastIndex, log.ReachIndex, log.RevisionsBeyondDB = w.Facts.At.Add(-2*time.Hour), false, end, end, 50
		log.Commit = own.LastIndex
		for _, add := range x.add {
			add(w)
		}
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != x.want {
			t.Errorf("%s: chose %q, want %s", name, c.ID, x.want)
		}
	}
}

// The db of m3 has revision 80, and its WAL has five more entries that may be writes.
func TestWitnessAgainstAnEstimatedRevision(t *testing.T) {
	for name, x := range map[string]struct {
		seen, toAccept int64
		exact, proven  bool
	}{
		"level with the db":     {seen: 80, proven: true},
		"within the estimate":   {seen: 81},
		"within an exact count": {seen: 81, exact: true, proven: true},
		"beyond the estimate":   {seen: 90, toAccept: 10},
		"beyond an exact count": {seen: 90, exact: true, toAccept: 5},
	} {
		w := stories.Serving().Gone("m1", "m2").Dead("m3").Witness(x.seen)
		w.Facts.Hosts[0].Witnesses[0].At = w.Facts.At
		log := &w.Member("m3").Disk.Value.Log.Value
		log.RevisionsBeyondDB, log.Exact = 5, x.exact
		if l := candidate(w, "survivor:m3").Loss; l.None() != x.proven || l.ToAccept() != x.toAccept {
			t.Errorf("%s: got %+v, want proven = %t and %d to accept", name, l, x.proven, x.toAccept)
		}
	}
}

// The WAL of m1 has term 3 from entry 60 to 101, and leads from revision 80 to at most 90. The db of m2 has 81.
func TestDBWithinAnEstimatedRevision(t *testing.T) {
	for name, x := range map[string]struct {
		index, term            uint64
		exact, damaged, listed bool
	}{
		"after the WAL":                  {index: 102, term: 3, listed: true},
		"after a WAL with a known count": {index: 102, term: 3, exact: true},
		"after such a WAL with damage":   {index: 102, term: 3, exact: true, damaged: true, listed: true},
		"at its end":                     {index: 101, term: 3},
		"within it":                      {index: 95, term: 3},
		"within it, in another term":     {index: 95, term: 2, listed: true},
		"within it, from etcd 3.4":       {index: 95},
		"before it":                      {index: 50, term: 2},
		"before it, in a later term":     {index: 50, term: 4, listed: true},
	} {
		w := logGone(stories.Serving().Gone("m3").Dead("m1", "m2"), "m2", x.index)
		log, db := &w.Member("m1").Disk.Value.Log.Value, &w.Member("m2").Disk.Value.DB.Value
		log.Terms, log.RevisionsBeyondDB, log.Exact, log.Intact = []cluster.TermStart{{Term: 3, From: 60}}, 10, x.exact, !x.damaged
		db.Term, db.Revision = x.term, 81
		if listed := candidate(w, "remains:m2").ID != ""; listed != x.listed {
			t.Errorf("%s: the db is listed: %t, want %t", name, listed, x.listed)
		}
	}
}

// The old leader's data dir was moved aside with a write that no other member has.
func TestUncommittedEntryOfACopyKeepsTheProof(t *testing.T) {
	w := withCopy(stories.Serving().Gone("m1").Dead("m2", "m3").Damaged("m3", cluster.DamageDB), 0, 1, 0)
	w.Facts.Hosts[0].Copies[0].Disk.Value.Log.Value.ReachTerm = 3
	w.Member("m2").Disk.Value.Log.Value.RevisionsBeyondDB = 5
	if _, c := chosen(w); c.ID != "survivor:m2" || !c.Loss.None() {
		t.Errorf("chose %s with loss %+v, want survivor:m2 without a loss", c.ID, c.Loss)
	}
}

// However uncertain its own revision is, a survivor cannot lack more revisions than entries.
func TestApprovalCoversTheEntriesThatASurvivorLacks(t *testing.T) {
	w := stories.Serving().Gone("m3").Dead("m1", "m2")
	ahead := &w.Member("m1").Disk.Value.Log.Value
	ahead.LastIndex, ahead.RevisionsBeyondDB, ahead.Exact = ahead.LastIndex+6, 10, true
	w.Member("m2").Disk.Value.Log.Value.RevisionsBeyondDB = 5
	if l := candidate(w, "survivor:m2").Loss; l.Revisions.Value != 5 || l.ToAccept() != 6 {
		t.Errorf("got %+v, want 5 revisions and 6 to accept", l)
	}
}

// The db has entry 90 and revision 80. Two of the 11 readable entries after it are from an election.
func TestRevisionOfADamagedWALLeavesOutElections(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageWAL)
	log := &w.Member("m1").Disk.Value.Log.Value
	log.Intact, log.ReachIndex, log.ReachTerm, log.RevisionsBeyondDB, log.EntriesWithoutWrites = false, 101, 3, 20, 2
	if got := candidate(w, "survivor:m1").Revision.Value; got != 89 {
		t.Errorf("got revision %d, want 89", got)
	}
}
