package retention_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

func damaged(e catalog.Entry) catalog.Entry {
	e.Copies = []catalog.Copy{{Target: "disk", State: catalog.Damaged}}
	return e
}

// kept returns the reason code of each kept backup.
func kept(d retention.Decision) map[string]retention.Code {
	all := map[string]retention.Code{}
	for _, v := range d.Keep {
		all[v.Backup] = v.Code
	}
	return all
}

// A proven backup that has since been damaged cannot be restored, so the previous one counts as the
// last proven.
func TestDamagedBackupIsNotLastProven(t *testing.T) {
	good := proven(entry("good", night.Add(-3*day), 10), 4)
	between := entry("between", night.Add(-2*day), 20)
	hurt := damaged(proven(entry("hurt", night.Add(-day), 30), 4))
	d := retention.Keep([]catalog.Entry{proven(entry("old", night.Add(-4*day), 5), 4), good, between, hurt}, retention.Policy{ProofLevel: 4}, night)
	got := kept(d)
	if got["good"] != retention.KeepLastProven || got["between"] != retention.KeepUnproven || got["hurt"] != retention.KeepUnproven || got["old"] != "" {
		t.Errorf("kept %v", got)
	}
}

// Within a period, an intact backup is preferred to a damaged one that is newer and proven.
func TestThinningPrefersIntactBackup(t *testing.T) {
	noon := time.Date(2024, 3, 1, 12, 0, 0, 0, time.UTC)
	all := []catalog.Entry{
		entry("whole", noon, 10), damaged(proven(entry("hurt", noon.Add(hour), 20), 4)),
		entry("plain", noon.Add(day+hour), 30), proven(entry("proven", noon.Add(day), 29), 4),
		proven(entry("last", night, 40), 4),
	}
	got := kept(retention.Keep(all, retention.Policy{ProofLevel: 4, Tiers: []retention.Tier{{Name: "cold", For: 30 * day, Every: day}}}, night))
	if got["whole"] != retention.KeepTier || got["hurt"] != "" {
		t.Errorf("kept %v, want the intact backup rather than the damaged one", got)
	}
	if got["proven"] != retention.KeepTier || got["plain"] != "" {
		t.Errorf("kept %v, want the proven one of two intact backups", got)
	}
}

// A higher revision means newer data only within one etcd cluster. After a restore, the old
// cluster's backups expire by age.
func TestRevisionsOfTwoHistories(t *testing.T) {
	before := entry("before the restore", night.Add(-2*day), 9000)
	before.Manifest.Cluster.ID = "2"
	same := entry("late clock", night.Add(-2*day), 9000)
	got := kept(retention.Keep([]catalog.Entry{before, same, proven(entry("now", night.Add(-day), 50), 4)}, retention.Policy{ProofLevel: 4}, night))
	if got["before the restore"] != "" || got["late clock"] != retention.KeepUnproven {
		t.Errorf("kept %v", got)
	}
}

// A damaged copy does not count, an expired lock does not make a copy immutable, and the newest
// proof decides.
func TestWhatCountsAsACopy(t *testing.T) {
	hurt, ended := whole("disk"), whole("bucket")
	hurt.State, ended.LockedUntil = catalog.Damaged, night.Add(-hour)
	locked := ended
	locked.LockedUntil = night.Add(hour)
	e := on(proven(entry("b", night.Add(-hour), 1), 4), hurt, ended, whole("tape"))
	s := retention.Evaluate([]catalog.Entry{e}, places(), retention.Objectives{ProofLevel: 4}, night)[0]
	if len(s.Newest.Copies) != 2 || s.Newest.Immutable != 0 || len(s.Newest.Media) != 2 {
		t.Errorf("got %+v, want two copies on two media, none immutable", s.Newest)
	}
	if s := retention.Evaluate([]catalog.Entry{on(e, locked)}, places(), retention.Objectives{ProofLevel: 4}, night)[0]; s.Newest.Immutable != 1 {
		t.Errorf("with an active lock: got %+v, want one immutable copy", s.Newest)
	}
	pass := catalog.Proof{Backup: "b", Level: 4, Passed: true, When: night.Add(-30 * time.Minute)}
	fail := pass
	fail.Passed, fail.When = false, night.Add(-10*time.Minute)
	for lacks, proofs := range map[string][]catalog.Proof{"last-proof-failed no-proven-backup": {pass, fail}, "": {fail, pass}} {
		if lacks == "" {
			proofs[0].When = night.Add(-50 * time.Minute)
		}
		e.Proofs = proofs
		if s := retention.Evaluate([]catalog.Entry{e}, places(), retention.Objectives{ProofLevel: 4}, night)[0]; notes(s.Lacks) != lacks {
			t.Errorf("proofs %+v: lacks %q, want %q", proofs, notes(s.Lacks), lacks)
		}
	}
}
