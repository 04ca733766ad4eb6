package diagnose_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withSnapshot adds an intact snapshot, and applies change to it.
func withSnapshot(w *stories.World, path string, revision int64, change func(s *cluster.SnapshotFacts)) *stories.World {
	w.Snapshot(revision)
	s := &w.Facts.Hosts[0].Snapshots[len(w.Facts.Hosts[0].Snapshots)-1]
	s.Path = path
	change(s)
	return w
}

// Nothing is recommended while a newer snapshot is not fully read. An older one delays nothing.
func TestChoiceWaitsForNewestSnapshot(t *testing.T) {
	begun := func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerUnread }
	unread := func(age time.Duration) func(s *cluster.SnapshotFacts) {
		return func(s *cluster.SnapshotFacts) {
			s.Modified, s.Trailer, s.DB = s.Modified.Add(-age), "", cluster.Unknown[cluster.DB]("not finished in time")
		}
	}
	for name, c := range map[string]struct {
		revision int64
		change   func(s *cluster.SnapshotFacts)
		waits    bool
	}{
		"only its beginning was read":    {90, begun, true},
		"an older one, partly read":      {50, begun, false},
		"nothing of it was read":         {0, unread(-time.Minute), true},
		"an older one, nothing was read": {0, unread(time.Minute), false},
		"another cluster's": {90, func(s *cluster.SnapshotFacts) {
			begun(s)
			s.DB.Value.Members = []cluster.MemberEntry{{Name: "stranger", PeerURLs: []string{"http://elsewhere:2380"}}}
		}, false},
	} {
		d := diagnose.Diagnose(withSnapshot(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), "/b/x.db", c.revision, c.change).Facts)
		chosen, ok := d.Chosen()
		if c.waits {
			if ok || d.Level.Data != diagnose.DUnknown || !strings.Contains(d.Summary.String(), "/b/x.db") || !strings.Contains(d.Next, "--budget") {
				t.Errorf("%s: chose %q with %s, next %q and summary %q; want to wait for /b/x.db", name, chosen.ID, d.Level, d.Next, d.Summary)
			}
			for _, o := range d.Candidates {
				if o.Integrity != selection.Unusable && !strings.Contains(o.Why.String(), "--source "+o.ID) {
					t.Errorf("%s: the reason of %s does not say how to select it: %s", name, o.ID, o.Why)
				}
			}
		} else if !ok || chosen.Path != "/b/s.db" || d.Level.Data != diagnose.D2 || chosen.Loss.Doubt != nil {
			t.Errorf("%s: chose %q with %s and doubt %v, want /b/s.db with D2 and no doubt", name, chosen.ID, d.Level, chosen.Loss.Doubt)
		}
	}
}

// The snapshot or backup with the highest revision is skipped if it is another cluster's or not intact.
func TestUnrestorableBackupIsNotChosen(t *testing.T) {
	for name, change := range map[string]func(s *cluster.SnapshotFacts){
		"another cluster's": func(s *cluster.SnapshotFacts) {
			s.DB.Value.Members = []cluster.MemberEntry{{Name: "stranger", PeerURLs: []string{"http://elsewhere:2380"}}}
		},
		"a wrong digest": func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerWrong },
		"damaged":        func(s *cluster.SnapshotFacts) { s.Damage = []cluster.Damage{{Kind: cluster.DamageDB, What: "bad"}} },
	} {
		d := diagnose.Diagnose(withSnapshot(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), "/b/x.db", 90, change).Facts)
		if c, ok := d.Chosen(); !ok || c.Path != "/b/s.db" {
			t.Errorf("%s: chose %q (%s), want /b/s.db", name, c.ID, d.Level)
		}
	}
	at := stories.Serving().Facts.At
	good := cluster.BackupFacts{ID: "good", Created: at.Add(-2 * time.Hour), Revision: 60, ClusterID: "a"}
	for name, b := range map[string]cluster.BackupFacts{
		"its test restore failed": {Failed: true, Proven: at.Add(-3 * time.Hour)},
		"it is on offline media":  {OfflineTargets: []string{"tape"}},
	} {
		b.ID, b.Created, b.Revision, b.ClusterID = "bad", at.Add(-time.Hour), 80, "a"
		w := onlyVault(good, b)
		if len(b.OfflineTargets) > 0 {
			w.Facts.Backups.Value[1].OnlineTargets = nil
		}
		d := diagnose.Diagnose(w.Facts)
		if c, ok := d.Chosen(); !ok || c.ID != "vault:good" {
			t.Errorf("%s: chose %q (%s), want vault:good", name, c.ID, d.Level)
		}
		w.Facts.Backups.Value = w.Facts.Backups.Value[1:]
		if c, ok := diagnose.Diagnose(w.Facts).Chosen(); ok {
			t.Errorf("%s, and it is the only one: chose %q, want none", name, c.ID)
		}
	}
}

// A dangling symlink is reported with its target, whatever its age. It does not delay a recovery,
// make a healthy cluster unknown, or suppress the warning about missing backups.
func TestDanglingSymlinks(t *testing.T) {
	why := i18n.Textf("%s refers to %s, which does not exist", "the link", "/mnt/nas")
	for _, age := range []time.Duration{-time.Minute, 9000 * time.Hour} {
		link := func(w *stories.World) diagnose.Diagnosis {
			return diagnose.Diagnose(withSnapshot(w, "/b/latest", 0, func(s *cluster.SnapshotFacts) {
				s.Modified, s.Trailer, s.DB = s.Modified.Add(-age), "", cluster.WithReason(cluster.ReasonDangling, cluster.Unknown[cluster.DB]("%s", why))
			}).Facts)
		}
		c, ok := link(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)).Chosen()
		if !ok || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "/b/latest: "+why.String()) {
			t.Fatalf("%s old: want the snapshot with a doubt that names the link, got %q, %v", age, c.ID, c.Loss.Doubt)
		}
		if zh := c.Loss.Doubt.In(i18n.Chinese); strings.Contains(zh, "does not exist") {
			t.Errorf("not in Chinese: %s", zh)
		}
		if d := link(stories.Serving().Gone("m1", "m2", "m3")); d.Level.Data != diagnose.DUnknown || !strings.Contains(d.Summary.String(), "/mnt/nas") {
			t.Errorf("%s old, and nothing else: want no data given up, got %s: %s", age, d.Level, d.Summary)
		}
		w := stories.Serving()
		w.Facts.Hosts[0].Snapshots = nil
		w.Facts.Config.Snapshots = []cluster.SnapshotPlace{{Host: w.Facts.Hosts[0].Name, Path: "/b"}}
		w.Facts.Hosts[0].Node.Places = []cluster.BackupPlace{{Path: "/b", Files: cluster.Is(0)}}
		d := link(w)
		if warns := slices.ContainsFunc(d.Findings, func(f rules.Finding) bool { return f.Code == rules.BackupNone }); d.Scenario != diagnose.Healthy || !warns {
			t.Errorf("%s old: want a healthy cluster without a backup, got %s, %+v", age, d.Scenario, d.Findings)
		}
	}
}

func TestCopiedSnapshotIsStillStale(t *testing.T) {
	for age, want := range map[time.Duration]bool{2 * time.Hour: false, 30 * 24 * time.Hour: true} {
		w := stories.Serving().Snapshot(40)
		w.Facts.Hosts[0].Snapshots[0].Hazards = cluster.Is(cluster.Hazards{Renewed: w.Facts.At.Add(-age)})
		if got := has(diagnose.Diagnose(w.Facts).Findings, rules.BackupStale); got != want {
			t.Errorf("data %s old in a new file: stale is %v, want %v", age, got, want)
		}
	}
}

func TestAFileTimeIsMarkedAsSuch(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(40)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); !c.Loss.SinceIsFileTime {
		t.Errorf("a snapshot without leases: got %+v, want SinceIsFileTime", c.Loss)
	}
	snapshot := &w.Facts.Hosts[0].Snapshots[0]
	snapshot.Hazards = cluster.Is(cluster.Hazards{Renewed: snapshot.Modified.Add(-time.Second)})
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Loss.SinceIsFileTime || !c.Loss.Since.Equal(snapshot.Modified) {
		t.Errorf("a snapshot whose leases confirm its time: got %+v, want the file's time without SinceIsFileTime", c.Loss)
	}
}

// The shipped log dates a replayed snapshot more exactly than its leases do.
func TestReplayedSnapshotIsNotDatedByLeases(t *testing.T) {
	for isReplayed, age := range map[bool]time.Duration{true: time.Minute, false: time.Hour} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(40)
		s := &w.Facts.Hosts[0].Snapshots[0]
		s.Modified = ago(w, time.Minute)
		s.Origin = cluster.SnapshotOrigin{Source: "vault:newest", At: s.Modified, Replayed: isReplayed}
		s.Hazards = cluster.Is(cluster.Hazards{Renewed: ago(w, time.Hour)})
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); !c.Loss.Since.Equal(ago(w, age)) {
			t.Errorf("replayed = %v: loss since %s, want %s", isReplayed, c.Loss.Since, ago(w, age))
		}
	}
}

// Kubernetes was down for an hour before etcd was lost, so the leases are older than the last backup.
func TestBackupIsNotFetchedBesideItsReplayedLog(t *testing.T) {
	for clusterID, wantReplayed := range map[string]bool{"a": true, "b": false} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(40)
		s := &w.Facts.Hosts[0].Snapshots[0]
		s.Origin = cluster.SnapshotOrigin{Source: "vault:newest@end", At: w.Facts.At, Replayed: true}
		s.Hazards = cluster.Is(cluster.Hazards{Renewed: ago(w, time.Hour)})
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{
			{ID: "newest@end", OnlineTargets: []string{"disk"}, ClusterID: "a", Created: w.Facts.At, Revision: 40, LastTerm: 3, LastIndex: 80, KubeSystemUID: "uid"},
			{ID: "last", OnlineTargets: []string{"disk"}, ClusterID: clusterID, Created: ago(w, time.Minute), Revision: 39, KubeSystemUID: "uid"},
		})
		c, _ := diagnose.Diagnose(w.Facts).Chosen()
		if got := c.Path == s.Path && !c.NeedsName; got != wantReplayed {
			t.Errorf("beside a backup of etcd cluster %s: chose %s (%s)", clusterID, c.ID, c.Why)
		}
	}
}
