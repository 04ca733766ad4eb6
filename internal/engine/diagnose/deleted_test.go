package diagnose_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withoutNamespace returns a healthy world that lacks a namespace which its backup has.
func withoutNamespace() *stories.World {
	return stories.HealthyControlPlane().EachObjects(func(o *cluster.APIObjects) { o.Namespaces = cluster.Is([]string{"default", "kube-system"}) })
}

// The API is compared only with the newest backup of the same cluster, and only if that was fully read.
func TestDeletedComparesOnlyOwnNewestBackup(t *testing.T) {
	snap := func(w *stories.World) *cluster.SnapshotFacts { return &w.Facts.Hosts[0].Snapshots[0] }
	// another adds a second snapshot that has the current namespaces.
	another := func(w *stories.World, revision int64) *cluster.SnapshotFacts {
		w.Snapshot(revision)
		s := &w.Facts.Hosts[0].Snapshots[1]
		s.Path, s.Hazards = "/b/other.db", cluster.Is(snap(w).Hazards.Value)
		s.Hazards.Value.Namespaces = cluster.Is([]string{"default", "kube-system"})
		return s
	}
	for name, c := range map[string]struct {
		change func(*stories.World)
		told   bool
	}{
		"unchanged": {func(*stories.World) {}, true},
		"a backup of another cluster with the same names": {func(w *stories.World) { snap(w).Hazards.Value.System = "another" }, false},
		"the other cluster's backup is the newer one": {func(w *stories.World) {
			another(w, 75).Hazards.Value.System = "another"
		}, true},
		"deleted before the newest backup":       {func(w *stories.World) { another(w, 75) }, false},
		"an older backup without it":             {func(w *stories.World) { another(w, 50) }, true},
		"the newest backup's objects are unread": {func(w *stories.World) { another(w, 75).Hazards = cluster.Unknown[cluster.Hazards]("no time") }, false},
		"the backup cannot be restored":          {func(w *stories.World) { snap(w).Trailer = cluster.TrailerWrong }, false},
		"more names than are kept":               {func(w *stories.World) { snap(w).Hazards.Value.Namespaces = cluster.Unknown[[]string]("too many") }, false},
		"recorded by a version without names":    {func(w *stories.World) { snap(w).Hazards.Value.Namespaces = cluster.Known[[]string]{} }, false},
		"the API lists no namespaces": {func(w *stories.World) {
			w.EachObjects(func(o *cluster.APIObjects) { o.Namespaces = cluster.Unknown[[]string]("no") })
		}, false},
		"the API reports no cluster UID": {func(w *stories.World) {
			w.EachObjects(func(o *cluster.APIObjects) { o.System = cluster.Unknown[string]("no") })
		}, false},
		"API servers serve different clusters":    {func(w *stories.World) { w.Objects("m2").System = cluster.Is("another") }, false},
		"one API server of three has it":          {func(w *stories.World) { w.Objects("m2").Namespaces = cluster.Is([]string{"default", "shop"}) }, false},
		"one API server of three does not answer": {func(w *stories.World) { w.Objects("m2").Namespaces = cluster.Unknown[[]string]("no") }, true},
		"a host with backups is not reached": {func(w *stories.World) {
			w.Facts.Config.Snapshots = append(w.Facts.Config.Snapshots, cluster.SnapshotPlace{Host: "hm3", Path: "/b"})
			w.Unreached("m3")
		}, false},
		"a host without backups is not reached": {func(w *stories.World) { w.Unreached("m3") }, true},
		"a directory of backups cannot be read": {func(w *stories.World) { w.Node("m1").Places[0].Files = cluster.Unknown[int]("permission denied") }, false},
		"another file cannot be read": {func(w *stories.World) {
			s := another(w, 75)
			s.DB, s.Trailer = cluster.Unknown[cluster.DB]("no time"), ""
		}, false},
		"the vault has a newer backup": {func(w *stories.World) {
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Revision: 80, KubeSystemUID: "uid"}})
		}, false},
		"the vault has an older backup": {func(w *stories.World) {
			w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Revision: 60, KubeSystemUID: "uid"}})
		}, true},
	} {
		w := withoutNamespace()
		c.change(w)
		d := diagnose.Diagnose(w.Facts)
		f, told := find(d, rules.NamespaceDeleted)
		if told != c.told {
			t.Errorf("%s: reported %v, want %v", name, told, c.told)
		}
		if told && (f.Confidence != rules.Possible || len(f.Against) == 0 || len(f.Evidence) != 1 || !strings.Contains(f.Evidence[0], "shop")) {
			t.Errorf("%s: got %+v, want a possible finding about shop", name, f)
		}
		advised := slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == diagnose.ActExtract })
		if advised != told {
			t.Errorf("%s: reported %v but advised %v, want them equal", name, told, advised)
		}
		if told && !forbids(d, diagnose.ActRestore) {
			t.Errorf("%s: a restore is not forbidden", name)
		}
	}
}

// An old backup and an unread vault are listed as reasons for doubt.
func TestDeletedListsDoubts(t *testing.T) {
	w := withoutNamespace()
	w.Facts.Hosts[0].Snapshots[0].Modified = w.Facts.At.Add(-30 * 24 * time.Hour)
	w.WithoutVault().Facts.Config.Vault = &cluster.Vault{}
	f, _ := find(diagnose.Diagnose(w.Facts), rules.NamespaceDeleted)
	if all := strings.Join(f.Against, "; "); !strings.Contains(all, "on purpose") || !strings.Contains(all, "720h") || !strings.Contains(all, "vault was not read") {
		t.Errorf("got doubts %q, want the intent, the backup's age and the vault", all)
	}
}

// Encrypted backups cannot be compared with the API. That is reported as skipped, not as a failure.
func TestDeletedSkipsEncryptedBackups(t *testing.T) {
	w := withoutNamespace()
	w.Facts.Hosts[0].Snapshots = nil
	w.Facts.Config.Vault = &cluster.Vault{}
	d := diagnose.Diagnose(w.Facts)
	i := slices.IndexFunc(d.Unjudged, func(u rules.Unjudged) bool { return slices.Contains(u.Codes, rules.NamespaceDeleted) })
	if _, told := find(d, rules.NamespaceDeleted); told || i < 0 || !d.Unjudged[i].Skipped || d.Unread() != 0 {
		t.Errorf("got finding = %v and unjudged %+v, want only a skipped check", told, d.Unjudged)
	}
}

// If the cluster serves an older history, that explains the missing objects, and restoring single
// objects is not advised.
func TestDeletedByAnOlderHistory(t *testing.T) {
	w := withoutNamespace()
	w.Facts.Hosts[0].Snapshots[0].DB.Value.Revision = 9_000_000
	d := diagnose.Diagnose(w.Facts)
	f, _ := find(d, rules.NamespaceDeleted)
	if !slices.Contains(f.CausedBy, rules.HistoryRewound) || slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == diagnose.ActExtract }) {
		t.Errorf("got %+v with allowed %+v, want it caused by the rewind and no extraction", f, d.Allowed)
	}
}
