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

// onlyVault returns a cluster that has lost all disks and has the given backups in its vault.
func onlyVault(backups ...cluster.BackupFacts) *stories.World {
	w := stories.Serving().Gone("m1", "m2", "m3")
	for i := range backups {
		backups[i].OnlineTargets = append(backups[i].OnlineTargets, "disk")
	}
	w.Facts.Backups = cluster.Is(backups)
	return w
}

func ago(w *stories.World, d time.Duration) time.Time { return w.Facts.At.Add(-d) }

// The cluster was recreated under its old name. The old cluster's backup has the higher revision,
// but is not this cluster's data.
func TestBackupOfPreviousClusterIsNotChosen(t *testing.T) {
	at := stories.Serving().Facts.At
	old := cluster.BackupFacts{ID: "old", Created: at.Add(-48 * time.Hour), Revision: 9000, ClusterID: "a", KubeSystemUID: "u1", Proven: at.Add(-47 * time.Hour)}
	now := cluster.BackupFacts{ID: "new", Created: at.Add(-time.Hour), Revision: 50, ClusterID: "b", KubeSystemUID: "u2"}
	future := cluster.BackupFacts{ID: "future", Created: at.Add(48 * time.Hour), Revision: 9999, ClusterID: "a", KubeSystemUID: "u1"}
	half := cluster.BackupFacts{ID: "half", Created: at.Add(-2 * time.Hour), Revision: 60, ClusterID: "b"} // its UID was not read
	for name, c := range map[string]struct {
		backups []cluster.BackupFacts
		lineage cluster.ID // the cluster ID on the members' disks
		want    string
	}{
		"the newest by time":           {[]cluster.BackupFacts{now, old}, 0, "vault:new"},
		"whatever the order":           {[]cluster.BackupFacts{old, now}, 0, "vault:new"},
		"the latest of one cluster":    {[]cluster.BackupFacts{now, half, old}, 0, "vault:new"},
		"not by a clock in the future": {[]cluster.BackupFacts{future, now, old}, 0, "vault:new"},
		"the disks have the old ID":    {[]cluster.BackupFacts{now, old}, 0xa, "vault:old"},
		"the disks have the new ID":    {[]cluster.BackupFacts{now, old}, 0xb, "vault:new"},
	} {
		w := onlyVault(c.backups...)
		if c.lineage != 0 {
			d := &w.Member("m1").Disk.Value
			d.State, d.ClusterID = cluster.DirData, cluster.Is(c.lineage)
			d.Damage = []cluster.Damage{{Kind: cluster.DamageDBMissing}, {Kind: cluster.DamageWALMissing}}
		}
		d := diagnose.Diagnose(w.Facts)
		chosen, ok := d.Chosen()
		if !ok || chosen.ID != c.want {
			t.Errorf("%s: chose %q, want %s (%s)", name, chosen.ID, c.want, d.Level)
		}
		for _, o := range d.Candidates {
			if foreign := o.Kind == selection.FromVault && o.ID != c.want && o.ID != "vault:half" && o.ID != "vault:new"; foreign && (o.Integrity != selection.Unusable || !strings.Contains(o.Why.String(), "another cluster")) {
				t.Errorf("%s: %s is %s (%s), want it unusable as another cluster's", name, o.ID, o.Integrity, o.Why)
			}
		}
	}
}

// Only the etcd cluster ID is left on the members' disks.
func TestBackupOfReplacementIsNotChosen(t *testing.T) {
	at := stories.Serving().Facts.At
	kept := cluster.BackupFacts{ID: "real", Created: at.Add(-2 * time.Hour), Revision: 9000, ClusterID: "a", KubeSystemUID: "u1"}
	empty := cluster.BackupFacts{ID: "empty", Created: at.Add(-time.Hour), Revision: 50, ClusterID: "a", KubeSystemUID: "u2"}
	for name, lineage := range map[string]cluster.ID{"of the replacement": 0xa, "of a later restore": 0xb} {
		w := onlyVault(empty, kept)
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "u1", Backup: "real"})
		m := w.Member("m1")
		m.Hazards = cluster.Known[cluster.Hazards]{}
		m.Disk.Value.State, m.Disk.Value.ClusterID = cluster.DirData, cluster.Is(lineage)
		m.Disk.Value.Damage = []cluster.Damage{{Kind: cluster.DamageDBMissing}, {Kind: cluster.DamageWALMissing}}
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.ID != "vault:real" {
			t.Errorf("the ID %s: chose %q, want vault:real", name, c.ID)
		}
	}
}

// No backup has the etcd cluster ID that is on the members' disks, as happens after a restore.
func TestBackupWithOtherClusterIDIsDoubted(t *testing.T) {
	w := onlyVault(cluster.BackupFacts{ID: "b", Created: stories.Serving().Facts.At.Add(-time.Hour), Revision: 5, ClusterID: "a", Proven: stories.Serving().Facts.At}).Witness(99)
	d := &w.Member("m1").Disk.Value
	d.State, d.ClusterID = cluster.DirData, cluster.Is(cluster.ID(0xc))
	d.Damage = []cluster.Damage{{Kind: cluster.DamageDBMissing}, {Kind: cluster.DamageWALMissing}}
	c, ok := diagnose.Diagnose(w.Facts).Chosen()
	if !ok || c.Integrity != selection.Partial || c.Loss.Revisions.OK || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "before a restore") {
		t.Errorf("got %+v, want a partial candidate with a doubt", c)
	}
}

// A vault that does not respond must not be treated as an empty one.
func TestUnreachableVaultIsNotEmpty(t *testing.T) {
	silent := cluster.Unknown[[]cluster.BackupFacts]("no route to host")
	w := stories.Serving().Gone("m1", "m2", "m3")
	w.Facts.Backups = silent
	d := diagnose.Diagnose(w.Facts)
	if d.Level.Data != diagnose.DUnknown || d.Scenario != diagnose.AllLost || d.Next == "salvor case plan" || !strings.Contains(d.Summary.String(), "does not respond") {
		t.Errorf("got level %s, next %q and summary %q, want an unknown data level", d.Level, d.Next, d.Summary)
	}
	said := false
	for _, u := range d.Unknown {
		said = said || strings.Contains(u.String(), "no route to host")
	}
	if !said {
		t.Errorf("got %v, want the vault's error", d.Unknown)
	}
	// A snapshot file can still be chosen, with the doubt that the vault may have a newer one.
	w = stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Witness(99)
	w.Facts.Backups = silent
	d = diagnose.Diagnose(w.Facts)
	if c, ok := d.Chosen(); !ok || d.Level.Data != diagnose.D2 || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "may have a newer backup") {
		t.Errorf("got level %s and %+v, want D2 with a doubt", d.Level, c)
	}
	// One target of several.
	w = onlyVault(cluster.BackupFacts{ID: "b", Created: ago(w, time.Hour), Revision: 5})
	w.Facts.BackupsDown = []string{"bucket"}
	d = diagnose.Diagnose(w.Facts)
	if c, ok := d.Chosen(); !ok || d.Level.Data != diagnose.D2 || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "vault target bucket") {
		t.Errorf("got level %s and %+v, want D2 with a doubt", d.Level, c)
	}
	for name, f := range map[string]struct {
		w    *stories.World
		want diagnose.Data
	}{
		"one target is down, the others are empty": {func() *stories.World { w := onlyVault(); w.Facts.BackupsDown = []string{"bucket"}; return w }(), diagnose.DUnknown},
		"on offline media": {func() *stories.World {
			w := onlyVault()
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", OfflineTargets: []string{"tape"}}})
			return w
		}(), diagnose.DUnknown},
		"empty": {onlyVault(), diagnose.D3},
	} {
		if d := diagnose.Diagnose(f.w.Facts); d.Level.Data != f.want {
			t.Errorf("%s: %s, want %s", name, d.Level, f.want)
		}
	}
}

// An untrusted backup stays in doubt even if it was test-restored, because the same untrusted key may
// have signed that result. So does a file that was fetched from it.
func TestUntrustedBackupIsDoubted(t *testing.T) {
	at := stories.Serving().Facts.At
	b := cluster.BackupFacts{ID: "b", Created: at.Add(-time.Hour), Revision: 70, Proven: at, SHA256: "abc", Untrusted: true}
	w := onlyVault(b).Snapshot(70)
	for i := range w.Facts.Hosts {
		for j := range w.Facts.Hosts[i].Snapshots {
			w.Facts.Hosts[i].Snapshots[j].SHA256 = "abc"
		}
	}
	n := 0
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		if c.Integrity == selection.Unusable {
			continue
		}
		n++
		if c.Integrity != selection.Partial || c.Loss.Doubt == nil || !strings.Contains(c.Loss.Doubt.String(), "vault.trusted") {
			t.Errorf("%s is %s with doubt %v, want it partial and untrusted", c.ID, c.Integrity, c.Loss.Doubt)
		}
	}
	if n != 2 {
		t.Errorf("got %d candidates, want 2", n)
	}
	again := b
	again.ID, again.Created = "again", at.Add(-30*time.Minute)
	older := b
	older.ID, older.Created = "older", at.Add(-2*time.Hour)
	w.Facts.Backups.Value = []cluster.BackupFacts{b, again, older}
	if c, ok := diagnose.Diagnose(w.Facts).Chosen(); !ok || c.Kind != selection.FromSnapshot || !c.At.Equal(again.Created) || !c.Loss.Since.Equal(again.Created) {
		t.Errorf("the file that was fetched now: %s, of %s, loss since %s; want %s", c.ID, c.At, c.Loss.Since, again.Created)
	}
	w.Facts.Backups.Value = []cluster.BackupFacts{b}
	w.Facts.Backups.Value[0].Untrusted = false
	if c, ok := diagnose.Diagnose(w.Facts).Chosen(); !ok || c.Integrity != selection.Intact {
		t.Errorf("with a trusted key: got %+v, want an intact candidate", c)
	}
}

func TestARehearsalsBackupIsNeverChosen(t *testing.T) {
	at := stories.Serving().Facts.At
	own := cluster.BackupFacts{ID: "own", Created: at.Add(-2 * time.Hour), Revision: 70, KubeSystemUID: "uid"}
	for age, doubted := range map[time.Duration]bool{time.Hour: true, 3 * time.Hour: false} {
		w := onlyVault(own, cluster.BackupFacts{ID: "rehearsal", Created: at.Add(-age), Revision: 900, KubeSystemUID: "uid", Foreign: true, Machines: "test-1"})
		_, c := chosen(w)
		if got := c.Loss.Doubt != nil && c.Loss.Doubt.Key == "candidate.vault-newer-elsewhere"; c.ID != "vault:own" || got != doubted {
			t.Errorf("a rehearsal %s ago: chose %q with the doubt %v", age, c.ID, c.Loss.Doubt)
		}
		if r := candidate(w, "vault:rehearsal"); r.Integrity != selection.Unusable || r.Loss.Doubt != nil {
			t.Errorf("a rehearsal %s ago: its backup is %s with the doubt %v", age, r.Integrity, r.Loss.Doubt)
		}
	}
}

func TestTheOperatorChoosesBetweenContestedBackups(t *testing.T) {
	contested := func(id string, age time.Duration) cluster.BackupFacts {
		return cluster.BackupFacts{ID: id, Created: ago(stories.Serving(), age), Revision: 70, KubeSystemUID: id, SHA256: id, Contested: true}
	}
	w := onlyVault(contested("old", 3*time.Hour), contested("new", time.Hour), contested("between", 2*time.Hour))
	if d, c := chosen(w); c.ID != "" || d.Next != "salvor restore vault:new" || d.Summary.Key != "scenario.contested" {
		t.Errorf("chose %q, next command %q: %s", c.ID, d.Next, d.Summary)
	}
	withSnapshot(w, "fetched", 70, func(s *cluster.SnapshotFacts) { s.SHA256 = "new" }).Witness(99)
	if c := candidate(w, "snapshot:hm1:fetched"); c.Integrity != selection.Partial || c.Loss.Revisions.OK {
		t.Errorf("the file of a contested backup is %s and loses %+v", c.Integrity, c.Loss.Revisions)
	}
}

func TestTheRecordedIdentitySelectsBackups(t *testing.T) {
	at := stories.Serving().Facts.At
	for recorded, want := range map[string]string{"u1": "vault:old", "u2": "vault:new", "never backed up": "vault:new"} {
		w := onlyVault(cluster.BackupFacts{ID: "old", Created: at.Add(-2 * time.Hour), Revision: 900, KubeSystemUID: "u1"},
			cluster.BackupFacts{ID: "new", Created: at.Add(-time.Hour), Revision: 50, KubeSystemUID: "u2"})
		w.Facts.Config.Identity.KubeSystemUID = recorded
		if _, c := chosen(w); c.ID != want {
			t.Errorf("salvor.yaml records %q: chose %q, want %s", recorded, c.ID, want)
		}
	}
}

func TestWhyLostObjectsAreUnknown(t *testing.T) {
	backup := cluster.BackupFacts{ID: "b", Created: ago(stories.Serving(), time.Hour), Revision: 50}
	for want, w := range map[string]*stories.World{
		"the backup has not been fetched":                  onlyVault(backup),
		"no copy of the lost data is left to compare with": onlyVault().Snapshot(40),
	} {
		if c, _ := diagnose.Diagnose(w.Facts).Chosen(); c.Loss.Objects.Why != want {
			t.Errorf("%s: got %+v, want the reason %q", c.ID, c.Loss.Objects, want)
		}
	}
}
