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
