package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// A newer backup is skipped, with a reason, if it is from another cluster, damaged or not restorable.
func TestUnusableNewerBackupIsSkipped(t *testing.T) {
	for name, spoil := range map[string]func(*cluster.SnapshotFacts){
		"another cluster's": func(s *cluster.SnapshotFacts) {
			s.DB.Value.Members = []cluster.MemberEntry{{ID: 99, Name: "x", PeerURLs: []string{"https://x:2380"}}}
		},
		"damaged":        func(s *cluster.SnapshotFacts) { s.Damage = []cluster.Damage{{Kind: cluster.DamageDB, What: "bad"}} },
		"a wrong digest": func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerWrong },
	} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
		newer := w.Facts.Hosts[0].Snapshots[0]
		newer.Path, newer.DB.Value.Revision = "/b/newer.db", 75
		spoil(&newer)
		w.Facts.Hosts[0].Snapshots = append(w.Facts.Hosts[0].Snapshots, newer)
		d, c := chosen(w)
		if c.ID != "snapshot:hm1:/b/s.db" {
			t.Errorf("%s: chose %s, want the older snapshot", name, c.ID)
		}
		for _, o := range d.Candidates {
			if o.ID == "snapshot:hm1:/b/newer.db" && (o.Integrity != selection.Unusable || o.Why.Key == "") {
				t.Errorf("%s: got %+v, want it unusable with a reason", name, o)
			}
		}
	}
	w := stories.Serving().Gone("m1", "m2", "m3")
	backup := cluster.BackupFacts{ID: "b-older", Created: w.Facts.At.Add(-2 * time.Hour), Revision: 60, KubeSystemUID: "uid", OnlineTargets: []string{"disk"}}
	failed := backup
	failed.ID, failed.Created, failed.Revision, failed.Failed = "b-failed", w.Facts.At.Add(-time.Hour), 70, true
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{failed, backup})
	if _, c := chosen(w); c.ID != "vault:b-older" {
		t.Errorf("chose %s, want vault:b-older because the newest failed its test restore", c.ID)
	}
}
