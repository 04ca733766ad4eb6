package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// One test restore of any backup is enough. Nothing is reported if its record may be unreadable.
func TestNeverProvenConsidersAllBackups(t *testing.T) {
	backup := func(w *stories.World) *cluster.BackupFacts { return &w.Facts.Backups.Value[0] }
	for name, c := range map[string]struct {
		change func(*stories.World)
		want   rules.Confidence // empty for no finding
	}{
		"proven":                    {func(*stories.World) {}, ""},
		"files, and no vault":       {func(w *stories.World) { w.Facts.Backups = cluster.Known[[]cluster.BackupFacts]{} }, rules.Possible},
		"a vault without any proof": {func(w *stories.World) { backup(w).Proven = time.Time{}; w.Facts.Hosts[0].Snapshots = nil }, rules.Certain},
		"the proof did not pass":    {func(w *stories.World) { backup(w).Failed = true }, rules.Possible},
		"an untrusted test restore": {func(w *stories.World) { backup(w).Untrusted = true }, rules.Possible},
		"the proof of another cluster's": {func(w *stories.World) {
			old := *backup(w)
			old.ID, old.KubeSystemUID, old.ClusterID = "old", "another", "a"
			backup(w).Proven = time.Time{}
			w.Facts.Backups.Value = append(w.Facts.Backups.Value, old)
		}, rules.Possible},
		"an older one was proven": {func(w *stories.World) {
			old := *backup(w)
			old.ID, old.Revision, old.SHA256 = "old", 50, "another"
			backup(w).Proven = time.Time{}
			w.Facts.Backups.Value = append(w.Facts.Backups.Value, old)
		}, ""},
		"the proven one is on offline media": {func(w *stories.World) { backup(w).OnlineTargets, backup(w).OfflineTargets = nil, []string{"tape"} }, ""},
		"a vault that was not asked": {func(w *stories.World) {
			w.Facts.Backups, w.Facts.Config.Vault = cluster.Known[[]cluster.BackupFacts]{}, &cluster.Vault{}
		}, ""},
		"a vault that does not answer": {func(w *stories.World) { w.Facts.Backups = cluster.Unknown[[]cluster.BackupFacts]("no route") }, ""},
		"a target that does not answer": {func(w *stories.World) {
			backup(w).Proven = time.Time{}
			w.Facts.BackupsDown = []string{"bucket"}
		}, ""},
		"no backup that could be restored": {func(w *stories.World) {
			w.Facts.Backups = cluster.Known[[]cluster.BackupFacts]{}
			w.Facts.Hosts[0].Snapshots[0].Trailer = cluster.TrailerWrong
		}, ""},
	} {
		w := stories.HealthyControlPlane()
		c.change(w)
		f, _ := find(diagnose.Diagnose(w.Facts), rules.BackupNeverProven)
		if f.Confidence != c.want {
			t.Errorf("%s: %q, want %q: %v", name, f.Confidence, c.want, f.Evidence)
		}
	}
}
