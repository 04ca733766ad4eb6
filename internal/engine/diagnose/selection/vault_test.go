package selection

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestOnlyAnOrdinaryBackupIsDatedByItsCreation(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	v := view.Cluster{Facts: cluster.Facts{At: now}}
	if !hasReliableTime(v, cluster.BackupFacts{Created: now}) {
		t.Error("the time of an ordinary backup is not trusted")
	}
	for name, b := range map[string]cluster.BackupFacts{
		"salvaged": {Salvaged: true}, "without a quorum": {WithoutQuorum: true}, "untrusted": {Untrusted: true},
		"superseded": {Superseded: true}, "from the future": {Created: now.Add(time.Hour)},
	} {
		if hasReliableTime(v, b) {
			t.Errorf("%s: its time is trusted", name)
		}
	}
}

func TestFileStandsForTheLogEndOnlyIfItWasReplayedThatFar(t *testing.T) {
	var v view.Cluster
	v.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "newest@end", Revision: 10, LastIndex: 20}})
	for _, c := range []struct {
		revision       int64
		replayed, want bool
	}{{10, true, true}, {9, true, false}, {10, false, false}} {
		v.SnapshotFiles = map[string]cluster.SnapshotFacts{"x": {DB: cluster.Is(cluster.DB{Revision: c.revision}), Origin: cluster.SnapshotOrigin{Replayed: c.replayed}}}
		if got := backupsBySource(v)["x"]; (len(got) == 1) != c.want {
			t.Errorf("%+v: got %d entries", c, len(got))
		}
	}
}
