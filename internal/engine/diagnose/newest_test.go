package diagnose_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// with adds a sound snapshot, and what makes it another one.
func with(w *stories.World, path string, revision int64, change func(s *cluster.SnapshotFacts)) *stories.World {
	w.Snapshot(revision)
	s := &w.Facts.Hosts[0].Snapshots[len(w.Facts.Hosts[0].Snapshots)-1]
	s.Path = path
	change(s)
	return w
}

// TestNothingOlderBeforeTheNewestIsRead: where a newer snapshot was not read to its
// end, none is recommended; what is known to be older holds up nothing.
func TestNothingOlderBeforeTheNewestIsRead(t *testing.T) {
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
		"an older one of which only":     {50, begun, false},
		"nothing of it was read":         {0, unread(-time.Minute), true},
		"an older one, nothing was read": {0, unread(time.Minute), false},
		"another cluster's": {90, func(s *cluster.SnapshotFacts) {
			begun(s)
			s.DB.Value.Members = []cluster.MemberEntry{{Name: "stranger", PeerURLs: []string{"http://elsewhere:2380"}}}
		}, false},
	} {
		d := diagnose.Diagnose(with(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), "/b/x.db", c.revision, c.change).Facts)
		chosen, ok := d.Chosen()
		if c.waits {
			if ok || d.Level.Data != diagnose.DUnknown || !strings.Contains(d.Summary.String(), "/b/x.db") || !strings.Contains(d.Next, "--budget") {
				t.Errorf("%s: chosen %q, %s, next %q: %s", name, chosen.ID, d.Level, d.Next, d.Summary)
			}
			for _, o := range d.Candidates {
				if o.Integrity != diagnose.Unusable && !strings.Contains(o.Why.String(), "--source "+o.ID) {
					t.Errorf("%s: %s does not say how it is taken: %s", name, o.ID, o.Why)
				}
			}
		} else if !ok || chosen.Path != "/b/s.db" || d.Level.Data != diagnose.D2 || chosen.Loss.Doubt != nil {
			t.Errorf("%s: chosen %q, %s, doubt %v", name, chosen.ID, d.Level, chosen.Loss.Doubt)
		}
	}
}

// TestWhatCannotBeRestoredIsNotChosen: a snapshot or backup with the highest revision
// stands back when it is not this cluster's data, or not whole.
func TestWhatCannotBeRestoredIsNotChosen(t *testing.T) {
	for name, change := range map[string]func(s *cluster.SnapshotFacts){
		"another cluster's": func(s *cluster.SnapshotFacts) {
			s.DB.Value.Members = []cluster.MemberEntry{{Name: "stranger", PeerURLs: []string{"http://elsewhere:2380"}}}
		},
		"a wrong digest": func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerWrong },
		"no digest":      func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerMissing },
		"damaged":        func(s *cluster.SnapshotFacts) { s.Damage = []cluster.Damage{{Kind: cluster.DamageDB, What: "bad"}} },
	} {
		d := diagnose.Diagnose(with(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), "/b/x.db", 90, change).Facts)
		if c, ok := d.Chosen(); !ok || c.Path != "/b/s.db" {
			t.Errorf("%s: chosen %q (%s)", name, c.ID, d.Level)
		}
	}
	at := stories.Serving().Facts.At
	good := cluster.BackupFacts{ID: "good", Created: at.Add(-2 * time.Hour), Revision: 60, ClusterID: "a"}
	for name, b := range map[string]cluster.BackupFacts{
		"its proof failed": {Failed: true, Proven: at.Add(-3 * time.Hour)},
		"it is in a safe":  {Away: []string{"tape"}},
	} {
		b.ID, b.Created, b.Revision, b.ClusterID = "bad", at.Add(-time.Hour), 80, "a"
		w := lost(good, b)
		if len(b.Away) > 0 {
			w.Facts.Backups.Value[1].Here = nil
		}
		d := diagnose.Diagnose(w.Facts)
		if c, ok := d.Chosen(); !ok || c.ID != "vault:good" {
			t.Errorf("%s: chosen %q (%s)", name, c.ID, d.Level)
		}
		w.Facts.Backups.Value = w.Facts.Backups.Value[1:]
		if c, ok := diagnose.Diagnose(w.Facts).Chosen(); ok {
			t.Errorf("%s, and it is the only one: chosen %q", name, c.ID)
		}
	}
}

// TestDeadLinks: a link into nothing is named with its target whatever its age, holds up
// no recovery, hides no healthy cluster, and silences no warning.
func TestDeadLinks(t *testing.T) {
	const why = "a link leads to /mnt/nas, which is not there: mount its volume, or remove the link"
	for _, age := range []time.Duration{-time.Minute, 9000 * time.Hour} {
		link := func(w *stories.World) diagnose.Diagnosis {
			return diagnose.Diagnose(with(w, "/b/latest", 0, func(s *cluster.SnapshotFacts) {
				s.Modified, s.Trailer, s.DB = s.Modified.Add(-age), "", cluster.Unknown[cluster.DB](why).For(cluster.ReasonDangling)
			}).Facts)
		}
		c, ok := link(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)).Chosen()
		if !ok || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "/b/latest: "+why) {
			t.Fatalf("%s old: want the snapshot with a doubt that names the link, got %q, %v", age, c.ID, c.Loss.Doubt)
		}
		if zh := c.Loss.Doubt.In(i18n.Chinese); strings.Contains(zh, "mount") {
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
		if warns := slices.ContainsFunc(d.Findings, func(f diagnose.Finding) bool { return f.Code == diagnose.BackupNone }); d.Scenario != diagnose.Healthy || !warns {
			t.Errorf("%s old: want a healthy cluster without a backup, got %s, %+v", age, d.Scenario, d.Findings)
		}
	}
}

func TestCopiedSnapshotIsStillStale(t *testing.T) {
	for age, want := range map[time.Duration]bool{2 * time.Hour: false, 30 * 24 * time.Hour: true} {
		w := stories.Serving().Snapshot(40)
		w.Facts.Hosts[0].Snapshots[0].Hazards = cluster.Is(cluster.Hazards{Renewed: w.Facts.At.Add(-age)})
		if got := has(diagnose.Diagnose(w.Facts).Findings, diagnose.BackupStale); got != want {
			t.Errorf("data %s old in a new file: stale is %v, want %v", age, got, want)
		}
	}
}

func TestAFileTimeIsMarkedAsSuch(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(40)
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); !c.Loss.SinceIsFileTime {
		t.Errorf("a snapshot without leases: %+v", c.Loss)
	}
	snapshot := &w.Facts.Hosts[0].Snapshots[0]
	snapshot.Hazards = cluster.Is(cluster.Hazards{Renewed: snapshot.Modified.Add(-time.Second)})
	if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Loss.SinceIsFileTime || !c.Loss.Since.Equal(snapshot.Modified) {
		t.Errorf("a snapshot whose leases confirm its time: %+v", c.Loss)
	}
}
